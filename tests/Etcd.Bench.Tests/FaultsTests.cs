using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.Bench.Faults;
using Etcd.Bench.Faults.Application;
using Etcd.Bench.Faults.Clients;
using Etcd.Bench.Faults.Neighbor;
using Etcd.Bench.Faults.Scenarios;
using Etcd.Client;

namespace Etcd.Bench.Tests;

/// <summary>Goal: <c>faults</c> hides no outage, and fails for the right reasons. Method: its pure parts, with made-up outcomes.</summary>
public sealed class FaultsTests
{
    private static readonly RequestFigures Quick = new(100, 0, TimeSpan.FromSeconds(0.01), TimeSpan.FromSeconds(0.05));
    private static readonly MemberFigures Unharmed = new(Quick, Quick, Quick, []);

    [Fact]
    public void Requests_in_flight_at_either_end_count_and_failures_do_not_end_a_gap()
    {
        var history = new RequestHistory();
        history.Add(At(0), At(9), succeeded: false);
        history.Add(At(19), At(26), succeeded: true);
        history.Add(At(9), At(11), succeeded: true);
        history.Add(At(12), At(15), succeeded: false);
        history.Add(At(21), At(40), succeeded: false);

        Assert.Equal(new RequestFigures(3, 1, TimeSpan.FromSeconds(7), TimeSpan.FromSeconds(9)), history.Summarize(At(10), At(20)));
    }

    [Fact]
    public void Without_a_success_the_gap_is_the_whole_period() =>
        Assert.Equal(TimeSpan.FromSeconds(14), new RequestHistory().Summarize(At(1), At(15)).LongestGap);

    [Fact]
    public async Task An_open_loop_sends_without_responses_and_awaits_them_when_stopped()
    {
        using var stop = new CancellationTokenSource();
        TaskCompletionSource response = new(), sentAll = new();
        var history = new RequestHistory();
        int sent = 0;

        Task loop = OpenLoop.RunAsync(1000, Send, history, stop.Token);
        await sentAll.Task.WaitAsync(Patience, TestContext.Current.CancellationToken);
        response.SetException(new IOException());
        await loop;

        Assert.Equal(5, history.Summarize(0, Stopwatch.GetTimestamp()).Failed);

        Task Send()
        {
            if (++sent == 5)
            {
                stop.Cancel();
                sentAll.SetResult();
            }

            return response.Task;
        }
    }

    [Theory]
    [InlineData("cut-link", Side.Ours, 5, true)]
    [InlineData("rolling-restart", Side.Ours, 10, true)]
    [InlineData("cut-link", Side.Ours, 3, false)]
    [InlineData("cut-link", "etcd", 10, false)]
    [InlineData("pause", Side.Ours, 10, false)]
    public void Only_our_loss_of_a_long_lease_at_a_healthy_member_fails(string fault, string side, int ttl, bool fails) =>
        Assert.Equal(fails, Run(fault, side, Unharmed with { LostTtls = [ttl] }).Violations().Any());

    [Theory]
    [InlineData("slow-all", 1, true)]
    [InlineData("slow-all", 0, false)]
    [InlineData("slow-leader", 1, false)]
    public void An_election_fails_when_all_disks_are_slow(string fault, int elections, bool fails) =>
        Assert.Equal(fails, (Run(fault, Side.Ours, Unharmed) with { Elections = elections }).Violations().Any());

    [Fact]
    public void An_invalid_run_or_a_missing_recovery_fails_and_is_reported()
    {
        FaultFigures invalid = Run("pause", "etcd", Unharmed) with { Members = [], Error = "no effect\nlog" };
        FaultFigures stuck = Run("pause", Side.Ours, Unharmed) with { Recovered = false };

        Assert.Single(invalid.Violations());
        Assert.Single(stuck.Violations());
        Assert.EndsWith("| **not measured:** no effect |", FaultReport.Summary([invalid]), StringComparison.Ordinal);
        Assert.Contains("did not recover", FaultReport.Summary([stuck]), StringComparison.Ordinal);
    }

    [Fact]
    public void The_faulty_member_is_marked_in_the_details_and_kept_apart_in_the_summary()
    {
        var puts = new RequestFigures(100, 25, TimeSpan.FromSeconds(7), TimeSpan.FromSeconds(11));
        FaultFigures[] runs = [Run("pause", Side.Ours, Unharmed with { Puts = puts, LostTtls = [3, 3, 10] })];

        Assert.Contains(
            "| m0, first leader, **faulty** | 7.00 / 0.01 / 0.01 | 11.00 | 25 of 100 | 0 of 100 | 0 of 100 | 2 / 0 / 1 |",
            FaultReport.Details(runs), StringComparison.Ordinal);
        Assert.Contains("| pause | 3 | ours | 0 | 0.01 | 0.05 | 0 | 0 / 0 / 0 | 11.00 |", FaultReport.Summary(runs), StringComparison.Ordinal);
    }

    [Fact]
    public void Completed_and_running_snapshot_transfers_count() => Assert.Equal(3, ReturningFollower.SnapshotsIn(
        "# TYPE etcd_network_snapshot_send_success counter\n"
        + "etcd_network_snapshot_send_success{To=\"a\"} 2\n"
        + "etcd_network_snapshot_send_inflights_total{To=\"a\"} 1\n"
        + "etcd_network_snapshot_receive_success{From=\"b\"} 7\n"));

    [Fact]
    public void Heavy_faults_run_alone() => Assert.Equal(
        ["pause-5-a pause-5-b kill-5-a", "kill-5-b", "heavy-txn-5-a", "heavy-txn-5-b"],
        Read("--faults kill,heavy-txn,pause --members 5 --jobs 3").Batches([new Side("a", ""), new Side("b", "")])
            .OrderBy(batch => batch[0].Fault.IsHeavy)
            .Select(batch => string.Join(' ', batch.Select(one => one.Label))));

    [Theory]
    [InlineData("--jobs 1 --keep-logs", "RESULTS-faults.md")]
    [InlineData("--application", "RESULTS-application.md")]
    [InlineData("--application --kills 1", null)]
    [InlineData("--application --election-timeout 300", null)]
    [InlineData("--application --hang-timeout 500", null)]
    [InlineData("--neighbor", "RESULTS-neighbor.md")]
    [InlineData("--neighbor --flood-seconds 1", null)]
    [InlineData("--faults kill", null)]
    [InlineData("--members 3", null)]
    [InlineData("--ours-only --markdown x.md", "x.md")]
    public void A_narrowed_run_leaves_the_results_file_alone(string arguments, string? file) =>
        Assert.Equal(file, Path.GetFileName(Read(arguments).MarkdownPath));

    [Theory]
    [InlineData("--application --members 5")]
    [InlineData("--kills 3")]
    [InlineData("--election-timeout 300")]
    [InlineData("--neighbor --hang-timeout 500")]
    [InlineData("--neighbor --application")]
    [InlineData("--flood-seconds 3")]
    public void An_option_of_the_other_measurement_is_refused(string arguments) => Assert.Single(FaultsCommand.Create().Parse(arguments).Errors);

    [Theory]
    [InlineData("--application", "--election-timeout=1000 --heartbeat-interval=100", 1500)]
    [InlineData("--application --election-timeout 300 --hang-timeout 500", "--election-timeout=300 --heartbeat-interval=30", 500)]
    public void Timeouts_become_server_flags_and_client_options(string arguments, string flags, int hangMilliseconds)
    {
        FaultOptions options = Read(arguments);

        Assert.Equal(flags, string.Join(' ', options.ElectionFlags()));
        Assert.Equal(TimeSpan.FromMilliseconds(hangMilliseconds), EtcdClientOptions.Parse(options.ConnectionString([1, 2])).HangTimeout);
    }

    [Fact]
    public void Harm_to_the_application_is_reported_for_both_servers_and_fails_only_ours()
    {
        RequestFigures hung = Quick with { Failed = 2, LongestGap = TimeSpan.FromSeconds(1) };
        var sdk = new SdkFigures(Quick, Quick, hung, TimeSpan.Zero, TimeSpan.Zero, LostLocks: 1);
        var etcd = new ApplicationFigures("kill", new Side("etcd", ""), sdk, [hung, Quick, hung], null);
        ApplicationFigures ours = etcd with { Side = new Side(Side.Ours, ""), Forwarded = [Quick, Quick, hung] };

        Assert.Contains("| 1000 (50 to 1000) | 50 (50 to 1000) |", ApplicationReport.Table([etcd, ours]), StringComparison.Ordinal);
        Assert.Empty(etcd.Violations());
        Assert.Equal(["failed SDK calls: 2", "failed puts through followers: 2", "lost locks: 1"], ours.Violations());
    }

    [Fact]
    public void Harm_to_the_quiet_user_is_reported_for_both_servers_and_fails_only_ours()
    {
        var history = new RequestHistory();
        for (int i = 1; i <= 200; i++)
            history.Add(At(0), At(i), succeeded: true);

        var quiet = new QuietFigures([history.P99(At(0), At(1))], Calls: 200, Failed: 2, LostLease: true);
        var etcd = new NeighborFigures(new Side("etcd", ""), [new FloodFigures("puts", quiet, 7, 8)], Recovery: null, HaveEqualHashes: false);

        Assert.Contains("| puts | etcd | 198000 | 2 of 200 | lost | 7 / 8 |", NeighborReport.Table([etcd]), StringComparison.Ordinal);
        Assert.Empty(etcd.Violations());
        Assert.Equal(4, (etcd with { Side = new Side(Side.Ours, "") }).Violations().Count());
    }

    private static long At(int seconds) => seconds * Stopwatch.Frequency;

    private static FaultOptions Read(string arguments) => FaultsCommand.Read(FaultsCommand.Create().Parse(arguments));

    private static FaultFigures Run(string fault, string side, MemberFigures firstLeader) =>
        new(new FaultCase(FaultCatalog.All.Single(one => one.Name == fault), 3, new Side(side, "")))
        {
            Members = [firstLeader, Unharmed, Unharmed],
        };
}
