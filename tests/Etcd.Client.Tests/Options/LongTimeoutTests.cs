using System.Reflection;
using Etcd.Client.Tests.Suites;

namespace Etcd.Client.Tests.Options;

/// <summary>Goal: <see cref="TimeSpan.MaxValue"/> works as any timeout, or is refused with the option's name. Method: every such property.</summary>
public sealed class LongTimeoutTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    public static TheoryData<string> Options => [.. Properties.Select(static property => property.Name)];

    protected override string Url => member.Url;

    private static IEnumerable<PropertyInfo> Properties => typeof(EtcdClientOptions).GetProperties().Concat(typeof(EtcdRetryOptions).GetProperties())
        .Where(static property => property.PropertyType.IsAssignableFrom(typeof(TimeSpan)));

    [Theory]
    [MemberData(nameof(Options))]
    public async Task The_longest_value_works_or_is_refused_by_name(string name)
    {
        PropertyInfo property = Properties.Single(found => found.Name == name);
        var options = EtcdClientOptions.Parse($"{Url},{NewProxy().Url}");
        (options.Timeout, options.ConnectTimeout) = (Patience, Patience);
        property.SetValue(property.DeclaringType == typeof(EtcdRetryOptions) ? options.Retry : options, TimeSpan.MaxValue);
        if (name is "HangTimeout" or "BaseDelay" or "MaxDelay")
        {
            Assert.Contains(name, Assert.Single(options.FindProblems()), StringComparison.Ordinal);
            return;
        }

        IEtcdClient client = Keep(new EtcdClient(options)).WithNamespace(Prefix);
        await using var locks = new EtcdLocks(client);
        await client.Kv.PutAsync("a", "1", cancellationToken: Token);
        await client.Kv.PutAsync("b", "2", new() { Timeout = TimeSpan.MaxValue }, Token);

        Assert.Equal(2, await client.Kv.ListAsync(EtcdRange.All, new() { PageSize = 1 }, Token).CountAsync(Token));
        Assert.Equal(2, await client.Kv.ListAsync(EtcdRange.All, new() { PageSize = 1, Timeout = TimeSpan.MaxValue }, Token).CountAsync(Token));
        Assert.NotNull(await locks.TryAcquireAsync("lock", cancellationToken: Token));
    }
}
