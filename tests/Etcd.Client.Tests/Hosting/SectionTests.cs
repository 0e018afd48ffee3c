using System.Reflection;
using System.Text.Json;
using Etcd.TestKit;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace Etcd.Client.Tests.Hosting;

/// <summary>
/// Goal: nothing in <c>Aspire:Etcd:Client</c> is ignored silently. Method: the cases come from the connection string's keys and the options'
/// properties, so that a new option fails here until it binds.
/// </summary>
public sealed class SectionTests
{
    private const string Section = "Aspire:Etcd:Client:";

    private static readonly (string Group, Type Type)[] Groups = [("", typeof(EtcdClientOptions)), ("Retry:", typeof(EtcdRetryOptions)), ("Tls:", typeof(EtcdTlsOptions))];

    private readonly FakeLogCollector _logged = new();

    public static IEnumerable<string> ConnectionStringKeys =>
        Assert.Throws<FormatException>(() => EtcdClientOptions.Parse("Unknown=1")).Message.Split("Known keys: ")[1].TrimEnd('.').Split(", ");

    /// <summary>The path of each option that is a plain value.</summary>
    public static IEnumerable<string> OptionPaths =>
        from owner in Groups
        from property in owner.Type.GetProperties()
        where property.PropertyType.IsValueType || property.PropertyType == typeof(string)
        select owner.Group + property.Name;

    public static TheoryData<string> Paths => [.. ConnectionStringKeys.Union(OptionPaths)];

    [Theory]
    [MemberData(nameof(Paths))]
    public void An_option_has_the_same_effect_in_a_section_as_in_a_connection_string(string path)
    {
        string key = path.Split(':')[^1];
        string value = ValueFor(key);
        string expected = Describe(Apply(new EtcdClientOptions(), $"{key}='{value}'"));

        Assert.NotEqual(Describe(Apply(new EtcdClientOptions(), "Endpoints=http://a:1")), expected);
        foreach (string section in (string[])[Section, Section + "etcd:"])
        {
            string endpoints = key.StartsWith("Endpoint", StringComparison.Ordinal) && key.Length <= "Endpoints".Length ? "" : "http://a:1";
            Assert.Equal(expected, Describe(Read((section + path, value), ("ConnectionStrings:etcd", endpoints))));
        }

        Assert.Empty(_logged.Warnings);

        static EtcdClientOptions Apply(EtcdClientOptions options, string pairs)
        {
            options.ApplyConnectionString(pairs);
            options.Endpoints = options.Endpoints is [] ? ["http://a:1"] : options.Endpoints;
            return options;
        }
    }

    [Fact]
    public void The_subsection_overrides_the_section_and_the_connection_string_both()
    {
        EtcdClientOptions options = Read(
            (Section + "Timeout", "1"),
            (Section + "Namespace", "general/"),
            (Section + "LockHolder", "general"),
            (Section + "Tls:ServerName", "general"),
            (Section + "etcd:Timeout", "2"),
            (Section + "etcd:ServerName", "named"),
            (Section + "etcd:LockHolder", ""),
            ("ConnectionStrings:etcd", "Endpoints=http://a:1;Timeout=3"));

        Assert.Equal((3, "general/", "named", null), (options.Timeout.TotalSeconds, options.Namespace, options.Tls!.ServerName, options.LockHolder));
    }

    [Theory]
    [InlineData("TokenFile=file", "", "Username=app;Password=p", "app", null)]
    [InlineData("TokenFile=file", "Username=app", "", "app", null)]
    [InlineData("Username=app", "TokenFile=file", "", null, "file")]
    [InlineData("Token=t", "TokenFile=file", "", null, "file")]
    public void A_later_way_to_sign_in_replaces_an_earlier_one(string general, string named, string pairs, string? user, string? tokenFile)
    {
        (string, string)[] settings = [.. In(Section, general), .. In(Section + "etcd:", named), ("ConnectionStrings:etcd", $"Endpoints=http://a:1;{pairs}")];

        EtcdClientOptions options = Read(settings);

        Assert.Equal((user, null, tokenFile), (options.Username, options.Token, options.TokenFile));

        static (string, string)[] In(string section, string pair) => pair.Split('=') is [var key, var value] ? [(section + key, value)] : [];
    }

    [Fact]
    public void Endpoints_as_one_string_override_an_array()
    {
        EtcdClientOptions options = Read((Section + "Endpoints:0", "http://file:1"), (Section + "Endpoints", "http://a:1, http://b:1"));

        Assert.Equal(["http://a:1", "http://b:1"], options.Endpoints);
    }

    [Fact]
    public void An_invalid_value_is_refused_with_its_key_and_without_the_value()
    {
        InvalidOperationException refused = Assert.Throws<InvalidOperationException>(() => Read((Section + "etcd:Retry:MaxDelay", "secret")));

        Assert.Contains(Section + "etcd:Retry:MaxDelay", refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refused.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_unknown_key_gets_one_warning_without_its_value()
    {
        string[] unknown = ["etcd:Pasword", "Timout", "Tls:Ca", "Tsl:CaFile"];
        HostApplicationBuilder builder = NewBuilder(
        [
            .. unknown.Select(static key => (Section + key, "secret")),
            (Section + "endpoints:0", "http://a:1"),
            (Section + "stock:Timeout", "5"),
            (Section + "stock:HealthCheckTags:0", "ready"),
        ]);
        builder.AddEtcdClient("etcd");
        builder.AddEtcdClient("etcd");
        builder.AddKeyedEtcdClient("stock");
        using IHost host = builder.Build();

        await host.StartAsync(TestContext.Current.CancellationToken);

        Assert.Equal(unknown.Select(static key => Section + key), _logged.Warnings.Select(static line => line.Split('\'')[1]));
        Assert.DoesNotContain(_logged.Messages, static line => line.Contains("secret", StringComparison.Ordinal));
    }

    private static string ValueFor(string key)
    {
        PropertyInfo? property = Groups.Select(owner => owner.Type.GetProperty(key)).FirstOrDefault(static found => found is not null);
        Type? type = property is null ? null : Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
        return key is "Endpoint" or "Endpoints" ? "http://b:1,http://c:1"
            : type == typeof(bool) ? $"{!(bool)property!.GetValue(Activator.CreateInstance(property.DeclaringType!))!}"
            : type is { IsEnum: true } ? Enum.GetNames(type)[^1]
            : type is { IsValueType: true } ? "7"
            : "a;b=\"c\"";
    }

    private static string Describe(EtcdClientOptions options) => JsonSerializer.Serialize(OptionPaths.ToDictionary(static path => path, path =>
    {
        object? owner = path.StartsWith("Tls:", StringComparison.Ordinal) ? options.Tls : path.Contains(':', StringComparison.Ordinal) ? options.Retry : options;
        return owner?.GetType().GetProperty(path.Split(':')[^1])!.GetValue(owner);
    })) + string.Join(',', options.Endpoints);

    // Without validation, because one option alone may be incomplete.
    private EtcdClientOptions Read(params (string Key, string Value)[] settings)
    {
        HostApplicationBuilder builder = NewBuilder(settings);
        builder.AddEtcdClient("etcd");
        builder.Services.Remove(builder.Services.Single(static service => service.ServiceType == typeof(IValidateOptions<EtcdClientOptions>)));
        builder.Services.AddScoped<IEtcdClient>(static _ => throw new NotSupportedException());
        using IHost host = builder.Build();
        host.Services.GetRequiredService<IAsyncStartupValidator>().ValidateAsync(TestContext.Current.CancellationToken).GetAwaiter().GetResult();
        return host.Services.GetRequiredService<IOptions<EtcdClientOptions>>().Value;
    }

    private HostApplicationBuilder NewBuilder((string Key, string Value)[] settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(settings.Select(static s => KeyValuePair.Create<string, string?>(s.Key, s.Value)));
        builder.Logging.AddProvider(new FakeLoggerProvider(_logged));
        return builder;
    }
}
