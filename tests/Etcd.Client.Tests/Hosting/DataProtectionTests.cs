using System.Xml.Linq;
using Etcd.Client.Tests.Suites;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Etcd.Client.Tests.Hosting;

/// <summary>Goal: the instances of an application read what the others have protected, however they start.</summary>
public sealed class DataProtectionTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    private const int Hosts = 3;

    protected override string Url => member.Url;

    /// <summary>Each finds no key, makes one and writes it, all at the same time.</summary>
    [Fact]
    public async Task Hosts_that_start_at_once_read_each_others_payloads()
    {
        IDataProtector[] hosts = [.. Enumerable.Range(0, Hosts).Select(_ => NewHost().GetDataProtector("cookies"))];

        string[] payloads = await Task.WhenAll(hosts.Select((host, i) => Task.Run(() => host.Protect($"from {i}"), Token)));
        IDataProtector late = NewHost().GetDataProtector("cookies");

        Assert.All(hosts.Append(late), host =>
            Assert.Equal(Enumerable.Range(0, Hosts).Select(i => $"from {i}"), payloads.Select(payload => host.Unprotect(payload))));
    }

    [Fact]
    public async Task Each_element_has_a_key_of_its_own_below_the_prefix()
    {
        IServiceProvider host = NewHost();
        IKeyManager keys = host.GetRequiredService<IKeyManager>();

        IKey one = keys.CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        IKey two = keys.CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        keys.RevokeKey(one.KeyId, "stolen");

        string[] stored = [.. (await NewClient().Kv.GetRangeAsync(EtcdRange.Prefix(Prefix + "DataProtection-Keys/"), cancellationToken: Token)).Items
            .Select(item => item.Key.ToString()!)];
        Assert.Equal(3, stored.Length);
        Assert.Contains($"{Prefix}DataProtection-Keys/key-{two.KeyId}", stored);
        IKey[] read = [.. NewHost().GetRequiredService<IKeyManager>().GetAllKeys()];
        Assert.Equal([(one.KeyId, true), (two.KeyId, false)], read.Select(key => (key.KeyId, key.IsRevoked)).OrderBy(key => !key.IsRevoked));
    }

    [Fact]
    public void An_element_needs_no_name()
    {
        IXmlRepository repository = NewHost().GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!;

        repository.StoreElement(new XElement("a", "ä <"), null!);
        repository.StoreElement(new XElement("a", "b"), "");

        Assert.Equal(["b", "ä <"], repository.GetAllElements().Select(element => element.Value).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Wrong_arguments_are_refused()
    {
        IDataProtectionBuilder builder = new ServiceCollection().AddDataProtection();

        Assert.Equal("builder", Assert.Throws<ArgumentNullException>(() => ((IDataProtectionBuilder)null!).PersistKeysToEtcd()).ParamName);
        Assert.Equal("prefix", Assert.Throws<ArgumentException>(() => builder.PersistKeysToEtcd("")).ParamName);
        Assert.Equal("client", Assert.Throws<ArgumentNullException>(() => builder.PersistKeysToEtcd((Func<IServiceProvider, IEtcdClient>)null!)).ParamName);
    }

    private ServiceProvider NewHost()
    {
        var services = new ServiceCollection();
        services.AddEtcdClient($"Endpoints={Url};Namespace={Prefix}");
        services.AddDataProtection().SetApplicationName("shop").PersistKeysToEtcd();
        return Keep(services.BuildServiceProvider());
    }
}
