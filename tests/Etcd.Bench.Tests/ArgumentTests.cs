using System.CommandLine;
using Etcd.Bench.Compare;
using Etcd.Bench.Failover;
using Etcd.Bench.Light;
using Etcd.Bench.Limits;
using Etcd.Bench.Load;
using Etcd.Bench.Options;
using Etcd.Bench.Sdk;
using Etcd.Bench.Store;
using Etcd.Bench.Watch;

namespace Etcd.Bench.Tests;

/// <summary>Goal: a command means what was typed, and nothing typed is ignored. Method: the options that come of it.</summary>
public sealed class ArgumentTests
{
    [Fact]
    public void Reports_do_not_overwrite_the_published_results() => Assert.All(
        [Compare().MarkdownPath, Store().MarkdownPath, Sdk().MarkdownPath, Watch().MarkdownPath],
        path => Assert.EndsWith(Path.Combine("artifacts", "bench"), Path.GetDirectoryName(path), StringComparison.Ordinal));

    [Fact]
    public void A_whole_comparison_writes_the_table_of_its_kind()
    {
        CompareOptions one = Compare();
        CompareOptions three = Compare("--members", "3");

        Assert.Equal((1, LoadTarget.All, "RESULTS.md"), (one.Members, one.Target, Path.GetFileName(one.MarkdownPath)));
        Assert.Equal((3, LoadTarget.All, "RESULTS-cluster.md"), (three.Members, three.Target, Path.GetFileName(three.MarkdownPath)));
        // Small loads belong to the table of a single member.
        Assert.Equal((12, 36, 0), (one.WarmUp.TotalSeconds, three.WarmUp.TotalSeconds, Compare("--members", "3", "--warm-up", "0").WarmUp.TotalSeconds));
        Assert.Equal((true, false, false), (one.WithLightLoads, three.WithLightLoads, Compare("--clients", "1").WithLightLoads));
    }

    [Fact]
    public void A_comparison_has_the_workloads_of_etcds_benchmark()
    {
        Assert.Equal(
            ["put", "range", "put-fixed", "range-fixed", "txn-put", "txn-mixed", "lease-keepalive", "stm", "sdk-put"],
            Compare("--clients", "7").Cells.Select(cell => Values.NameOf(cell.Workload) + (cell.FixedLoad ? "-fixed" : "")));
        Assert.Equal([new Cell(WorkloadKind.TxnPut, 7, false)], Compare("--clients", "7,7", "--workloads", "txn-put").Cells);
        Assert.Equal(WorkloadKind.LeaseKeepalive, LoadCommand.Read(Typed(LoadCommand.Create(), "--workload", "lease-keepalive")).Workload);
    }

    [Fact]
    public void A_narrowed_comparison_writes_no_table()
    {
        Assert.Null(Compare("--members=3", "--target", "leader").MarkdownPath);
        Assert.Null(Compare("--members=3", "--ours-only", "--put-rate=1", "--range-rate=1").MarkdownPath);
        Assert.Equal("x.md", Compare("--members=3", "--clients", "100", "--markdown", "x.md").MarkdownPath);
    }

    [Fact]
    public void A_baseline_takes_the_place_of_etcd_and_writes_no_table()
    {
        string path = Environment.ProcessPath!;

        CompareOptions options = Compare("--baseline", path, "--rounds", "8", "--put-rate", "500");

        Assert.Equal((path, 8, false, true, false, null), (options.BaselinePath, options.Rounds, options.RunEtcd, options.RunOurs, options.WithLightLoads, options.MarkdownPath));
        Assert.Equal((true, false), (options.PausesWaitingSide, Compare().PausesWaitingSide));
        Assert.Equal(["put, 500 a second"], options.Cells.Where(cell => cell.FixedLoad).Select(cell => cell.Name));
        Assert.Equal(["--baseline excludes --ours-only and --etcd-only"], Errors(CompareCommand.Create(), "--baseline", path, "--etcd-only"));
    }

    [Fact]
    public void A_failover_is_of_three_members_and_fifty_kills()
    {
        FailoverOptions options = Failover();

        Assert.Equal((50, 3, true, true), (options.Kills, options.Members, options.RunEtcd, options.RunOurs));
        Assert.Equal("RESULTS-cluster.md", Path.GetFileName(options.MarkdownPath));
    }

    [Fact]
    public void A_failover_may_be_of_members_far_from_each_other()
    {
        FailoverOptions options = Failover("--round-trip", "20");

        Assert.Equal((TimeSpan.FromMilliseconds(20), "RESULTS-cluster.md"), (options.RoundTrip, Path.GetFileName(options.MarkdownPath)));
        Assert.Equal(TimeSpan.Zero, Failover().RoundTrip);
    }

    [Fact]
    public void All_limits_are_measured_and_a_part_of_them_writes_no_table()
    {
        LimitsOptions whole = Limits();

        Assert.Equal(["keys", "watchers", "connections", "history", "value", "large-value", "lease", "refusals"], whole.Measures);
        Assert.Equal((1, "RESULTS-limits.md"), (whole.Divisor, Path.GetFileName(whole.MarkdownPath)));
        Assert.Equal(["lease"], Limits("--measures", "lease").Measures);
        Assert.Null(Limits("--measures", "lease").MarkdownPath);
        Assert.Null(Limits("--divisor", "10").MarkdownPath);
    }

    [Fact]
    public void A_narrowed_failover_writes_no_table()
    {
        FailoverOptions options = Failover("--kills", "3", "--members", "5", "--ours-only");

        Assert.Equal((3, 5, false, true, null), (options.Kills, options.Members, options.RunEtcd, options.RunOurs, options.MarkdownPath));
    }

    [Theory]
    [InlineData("Argument '2' not recognized. Must be one of:\n\t'3'\n\t'5'", "--members", "2")]
    [InlineData("--kills many: a whole number of at least 1 is needed", "--kills", "many")]
    [InlineData("--kills 0: a whole number of at least 1 is needed", "--kills", "0")]
    [InlineData("--ours-only and --etcd-only exclude each other", "--ours-only", "--etcd-only")]
    [InlineData("File does not exist: '/does/not/exist'.", "--server", "/does/not/exist")]
    [InlineData("Unrecognized command or argument '--clients'.", "--clients", "1")]
    public void Invalid_failover_arguments_are_reported(string message, params string[] arguments) =>
        Assert.Contains(message, Errors(FailoverCommand.Create(), arguments));

    [Fact]
    public void Small_loads_are_measured_beside_etcd_and_a_narrowed_run_writes_no_table()
    {
        LightOptions whole = Light();
        LightOptions narrowed = Light("--starts", "1", "--ours-only");

        Assert.Equal((7, 40, true, true, "RESULTS.md"), (whole.Starts, whole.Duration.TotalSeconds, whole.RunEtcd, whole.RunOurs, Path.GetFileName(whole.MarkdownPath)));
        Assert.Equal((1, 40, false, true, null), (narrowed.Starts, narrowed.Duration.TotalSeconds, narrowed.RunEtcd, narrowed.RunOurs, narrowed.MarkdownPath));
    }

    [Fact]
    public void A_whole_run_of_the_store_measures_all_and_writes_the_table()
    {
        StoreOptions options = Store();

        Assert.Equal((1_000_000, 300_000, 5, true, true), (options.Keys, options.Revisions, options.Passes, options.AtRest, options.UnderLoad));
        Assert.Equal("RESULTS-store.md", Path.GetFileName(options.MarkdownPath));
    }

    [Fact]
    public void A_part_of_the_store_is_that_part_and_writes_no_table()
    {
        StoreOptions rest = Store("--part", "rest");
        StoreOptions load = Store("--part=load", "--seconds", "2.5", "--passes", "2");

        Assert.Equal((true, false, null), (rest.AtRest, rest.UnderLoad, rest.MarkdownPath));
        Assert.Equal((false, true, TimeSpan.FromSeconds(2.5), 2), (load.AtRest, load.UnderLoad, load.Phase, load.Passes));
        Assert.Equal("x.md", Store("--ours-only", "--markdown", "x.md").MarkdownPath);
    }

    [Theory]
    [InlineData("--part all-of-it: it is one of all, rest, load", "--part", "all-of-it")]
    [InlineData("--revisions 3: a whole number of at least 1000 is needed", "--revisions", "3")]
    [InlineData("Unrecognized command or argument '--rate'.", "--rate", "1")]
    [InlineData("--members requires --gigabytes", "--members", "3")]
    [InlineData("--part excludes --gigabytes", "--gigabytes", "3", "--part", "rest")]
    public void Invalid_store_arguments_are_reported(string message, params string[] arguments) =>
        Assert.Contains(message, Errors(StoreCommand.Create(), arguments));

    [Theory]
    [InlineData("--target follower: it is one of all, leader", "--target", "follower")]
    [InlineData("File does not exist: '/does/not/exist'.", "--baseline", "/does/not/exist")]
    [InlineData("Unrecognized command or argument '--kills'.", "--kills", "1")]
    public void Invalid_comparison_arguments_are_reported(string message, params string[] arguments) =>
        Assert.Contains(message, Errors(CompareCommand.Create(), arguments));

    [Fact]
    public void A_whole_measurement_of_the_client_writes_its_table_and_a_narrowed_one_does_not()
    {
        SdkOptions whole = Sdk();
        SdkOptions narrowed = Sdk("--operations", "put", "--callers", "1,10");

        Assert.Equal("RESULTS-sdk.md", Path.GetFileName(whole.MarkdownPath));
        Assert.Equal(["put", "get", "past", "watch"], whole.Operations);
        Assert.Equal([1, 100, 1000], whole.Callers);
        Assert.Equal(["put"], narrowed.Operations);
        Assert.Equal([1, 10], narrowed.Callers);
        Assert.Null(narrowed.MarkdownPath);
        Assert.Equal("x.md", Sdk("--passes", "1", "--markdown", "x.md").MarkdownPath);
    }

    [Theory]
    [InlineData("--operations put,delete: some of put, get, past, watch are needed, with commas between", "--operations", "put,delete")]
    [InlineData("--callers 0: numbers above 0 are needed, with commas between", "--callers", "0")]
    [InlineData("--value-size 7: a whole number of at least 8 is needed", "--value-size", "7")]
    public void Invalid_client_benchmark_arguments_are_reported(string message, params string[] arguments) =>
        Assert.Contains(message, Errors(SdkCommand.Create(), arguments));

    [Fact]
    public void A_whole_run_of_watches_writes_its_table_and_a_narrowed_one_none()
    {
        WatchOptions whole = Watch("--passes", "1", "--warm-up", "2");

        Assert.Equal([1000, 10_000], whole.Watchers);
        Assert.Equal((1000, 10_000, "RESULTS-watch.md"), (whole.Behind, whole.History, Path.GetFileName(whole.MarkdownPath)));
        Assert.Null(Watch("--ours-only").MarkdownPath);
        Assert.Null(Watch("--watchers", "10").MarkdownPath);
        Assert.Equal(Enum.GetValues<WatchMeasure>(), whole.Measures);
        Assert.Equal([WatchMeasure.Streams, WatchMeasure.Past], Watch("--measures", "streams,past").Measures);
        Assert.Null(Watch("--measures", "streams").MarkdownPath);
        Assert.Null(Watch("--put-rate=100").MarkdownPath);
        Assert.Equal("x.md", Watch("--puts=1", "--markdown", "x.md").MarkdownPath);
    }

    [Fact]
    public void Load_options_match_the_arguments()
    {
        LoadOptions options = LoadCommand.Read(Typed(LoadCommand.Create(), "--endpoint", "http://[::1]:41379", "--workload=range", "--total", "10"));

        Assert.Equal(("::1", 41379, WorkloadKind.Range, 10L), (options.Host, options.Ports[0], options.Workload, options.CallsMax));
        Assert.Equal(("127.0.0.1", 2379), (LoadCommand.Read(Typed(LoadCommand.Create())).Host, LoadCommand.Read(Typed(LoadCommand.Create())).Ports[0]));
        Assert.Equal(["--endpoint 2379: HOST:PORT is needed"], Errors(LoadCommand.Create(), "--endpoint", "2379"));
    }

    [Fact]
    public void A_report_names_the_command_as_it_was_typed() =>
        Assert.Equal("dotnet run -c Release --project tools/bench -- watch --puts 3", Watch("--puts", "3").Command);

    private static WatchOptions Watch(params string[] arguments) => WatchCommand.Read(Typed(WatchCommand.Create(), arguments));

    private static CompareOptions Compare(params string[] arguments) => CompareCommand.Read(Typed(CompareCommand.Create(), arguments));

    private static FailoverOptions Failover(params string[] arguments) => FailoverCommand.Read(Typed(FailoverCommand.Create(), arguments));

    private static LimitsOptions Limits(params string[] arguments) => LimitsCommand.Read(Typed(LimitsCommand.Create(), arguments));

    private static LightOptions Light(params string[] arguments) => LightCommand.Read(Typed(LightCommand.Create(), arguments));

    private static SdkOptions Sdk(params string[] arguments) => SdkCommand.Read(Typed(SdkCommand.Create(), arguments));

    private static StoreOptions Store(params string[] arguments) => StoreCommand.Read(Typed(StoreCommand.Create(), arguments));

    private static ParseResult Typed(Command command, params string[] arguments)
    {
        ParseResult typed = new RootCommand { command }.Parse([command.Name, .. arguments]);
        Assert.Empty(typed.Errors);
        return typed;
    }

    private static IEnumerable<string> Errors(Command command, params string[] arguments) =>
        new RootCommand { command }.Parse([command.Name, .. arguments]).Errors.Select(error => error.Message);
}
