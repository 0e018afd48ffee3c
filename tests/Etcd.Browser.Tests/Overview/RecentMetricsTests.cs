using Etcd.Browser.Overview;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Browser.Tests.Overview;

public sealed class RecentMetricsTests
{
    private static readonly TimeSpan Elapsed = TimeSpan.FromSeconds(5);

    [Fact]
    public void Writes_and_elections_count_once_and_latencies_are_pooled()
    {
        ActivitySample sample = RecentMetrics.Compare(
            [Page("a", revision: 10), Page("b", revision: 10)],
            [Page("b", revision: 60, writes: 30, seconds: 1, leaders: 1), Page("a", revision: 58, writes: 20, seconds: 1, leaders: 1)],
            Elapsed);

        Assert.Equal(new ActivitySample(10, 40, 1), sample);
    }

    [Fact]
    public void A_restarted_or_silent_member_gives_unknown_values_and_not_zero()
    {
        var unknown = new ActivitySample(null, null, null);

        Assert.Equal(unknown, RecentMetrics.Compare([Page("a", revision: 10)], [Page("a", revision: 20, writes: 1, leaders: 1, start: 2)], Elapsed));
        Assert.Equal(unknown, RecentMetrics.Compare([Page("a", revision: 10)], [], Elapsed));
    }

    private static MetricsPage Page(string id, int revision, int writes = 0, int seconds = 0, int leaders = 0, int start = 1) => new($$"""
        etcd_server_id{server_id="{{id}}"} 1
        process_start_time_seconds {{start}}
        etcd_debugging_mvcc_current_revision {{revision}}
        etcd_server_leader_changes_seen_total {{leaders}}
        etcd_server_request_duration_seconds_count{success="true",type="Put"} {{writes}}
        etcd_server_request_duration_seconds_sum{success="true",type="Put"} {{seconds}}
        etcd_server_request_duration_seconds_count{success="true",type="Range"} {{revision}}
        """);
}
