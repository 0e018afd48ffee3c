using Etcd.Configuration.GeneratedBinder;
using Etcd.Configuration.Tests.Suites;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>
/// Goal: with real libraries, the reported facts, a passed check and a committed rollout are true. Method: the <see cref="Oracle"/> runs each
/// change of each case. The runs mostly wait, so a test has many at a time. Its output has what each run saw.
/// </summary>
public sealed class LibraryTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    private const int ConcurrentRunsMax = 20;

    private static readonly LibraryCase[] s_cases =
    [
        .. OptionsCases.All, .. JwtBearerCases.All, .. SerilogCases.All, .. YarpCases.All, .. KestrelCases.All,
        .. ResilienceCases.All, .. RateLimitingCases.All, .. FeatureFlagCases.All, .. DbContextCases.All,
        .. CorsCases.All, .. OpenTelemetryCases.All, .. HttpClientCases.All, .. NLogCases.All,
    ];

    public static TheoryData<string> Names => [.. s_cases.Select(static c => c.Name)];

    protected override string Url => etcd.Url;

    [Fact]
    [Trait("Category", "CI")]
    public Task Reports_agree_with_a_fresh_instance() => RunAsync(
        from library in s_cases.Index()
        from change in library.Item.Changes.Index()
        let rotating = HostVariant.All[(library.Index + change.Index) % HostVariant.All.Length]
        select (library.Item, change.Item, rotating));

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Names))]
    public Task Reports_agree_with_a_fresh_instance_in_every_host(string name) => RunAsync(
        from library in s_cases
        where library.Name == name
        from change in library.Changes
        from variant in HostVariant.All
        select (library, change, variant));

    [Fact]
    public void Every_case_has_a_good_a_refused_and_a_misspelt_change() =>
        Assert.All(s_cases, static c => Assert.Equal(Enum.GetValues<ChangeKind>(), c.Changes.Select(static x => x.Kind).Distinct().Order()));

    [Fact]
    public void The_generator_intercepts_the_calls_to_the_binder()
    {
        IConfiguration configuration = new ConfigurationBuilder().AddCommandLine(["--Cart:Limit=ten"]).Build();
        using ServiceProvider services = GeneratedBinding.BindCart(new ServiceCollection().AddSingleton(configuration)).Services.BuildServiceProvider();

        Assert.True(IsGenerated(() => services.GetRequiredService<IOptions<CartOptions>>().Value));
        Assert.True(IsGenerated(() => GeneratedBinding.GetCart(configuration)));
        Assert.False(IsGenerated(() => configuration.GetSection("Cart").Get<CartOptions>()));

        static bool IsGenerated(Func<object?> bind) =>
            Assert.Throws<InvalidOperationException>(bind).StackTrace!.Contains("Binder.SourceGeneration", StringComparison.Ordinal);
    }

    private async Task RunAsync(IEnumerable<(LibraryCase Library, Change Change, HostVariant Variant)> runs)
    {
        WebApplication backend = Keep(await Backend.StartAsync());
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = Patience };
        var context = new OracleContext(Client, Url, http, backend.Urls.Single());
        Oracle[] oracles = [.. runs.Select(run => new Oracle(run.Library, run.Change, run.Variant, context))];

        var concurrency = new ParallelOptions { MaxDegreeOfParallelism = ConcurrentRunsMax, CancellationToken = Token };
        await Parallel.ForEachAsync(oracles, concurrency, static async (oracle, _) => await oracle.RunAsync());

        TestContext.Current.TestOutputHelper!.WriteLine(string.Join('\n', oracles.Where(static o => !o.HasFailed)));
        Oracle[] failed = [.. oracles.Where(static o => o.HasFailed)];
        Assert.True(failed.Length == 0, $"{failed.Length} of {oracles.Length} runs failed:\n{string.Join<Oracle>('\n', failed)}");
    }
}
