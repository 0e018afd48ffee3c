using System.Diagnostics;
using Etcd.Client;

namespace Etcd.AppHost.Tests.Soak;

/// <summary>Asks the members themselves how they are, compares it with what the dashboard shows, and keeps how long that was wrong.</summary>
internal sealed class DashboardCheck(DistributedApplication application, EtcdMemberResource[] members)
{
    private const string LeaderOfCluster = "etcd, leader";
    private const string ServingOfCluster = "etcd, members that serve";
    private const string HealthOfCluster = "etcd, health";

    private static readonly string[] s_ofCluster = [LeaderOfCluster, ServingOfCluster, HealthOfCluster];
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan s_long = TimeSpan.FromSeconds(10);
    private static readonly EtcdCallOptions s_probe = new() { Timeout = TimeSpan.FromSeconds(3) };

    private readonly Dictionary<string, (string Truth, long Since)> _wrong = [];
    private readonly Dictionary<string, long> _silentSince = [];
    private readonly HashSet<(string, long)> _told = [];

    /// <summary>For each thing that the dashboard shows, the longest time for which it was wrong.</summary>
    public Dictionary<string, TimeSpan> Longest { get; } = [];

    /// <summary>For each member, the longest time for which it was too busy to answer, although its process ran.</summary>
    public Dictionary<string, TimeSpan> Silent { get; } = [];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        EtcdClient[] clients = [.. members.Select(m => new EtcdClient(new EtcdClientOptions { Endpoints = { m.Client.Url }, Retry = { MaxRetries = 0 } }))];
        while (await SoakTests.DelayAsync(s_interval, cancellationToken))
        {
            (bool IsKnown, EtcdMemberStatus? Status)[] all = await Task.WhenAll(members.Zip(clients).Select(m => AskAsync(m.Second, m.First.Client.Url)));
            foreach ((EtcdMemberResource member, (bool isKnown, EtcdMemberStatus? status)) in members.Zip(all))
            {
                KeepSilence(member.Name, isKnown);
                if (!isKnown)
                {
                    _wrong.Remove($"{member.Name}, role");
                    _wrong.Remove($"{member.Name}, state");
                    continue;
                }

                Compare($"{member.Name}, role", Role(status), Shown(member.Name, "Role"));
                // One that does not answer may be about to start, and one without a leader becomes unhealthy.
                if (status is { Leader: > 0 })
                    Compare($"{member.Name}, state", KnownResourceStates.Running, State(member.Name)?.State?.Text);
                else
                    _wrong.Remove($"{member.Name}, state");
            }

            if (all.Any(m => !m.IsKnown))
            {
                // What cannot be judged now has not been wrong all the time.
                foreach (string what in s_ofCluster)
                    _wrong.Remove(what);
            }
            else
            {
                int leader = Array.FindIndex(all, m => Role(m.Status) == "leader");
                Compare(LeaderOfCluster, leader < 0 ? "none" : members[leader].Name, Shown("etcd", "Leader"));
                int serving = all.Count(m => m.Status is { Leader: > 0 });
                Compare(ServingOfCluster, $"{serving} of {members.Length}", Shown("etcd", "Available members"));
                Compare(HealthOfCluster, serving > members.Length / 2 ? "Healthy" : "Unhealthy", Health(State("etcd")));
            }
        }

        foreach (EtcdClient client in clients)
            await client.DisposeAsync();
    }

    /// <summary>Asks a member. Its status is null if its process is gone, and unknown if it is too busy to answer.</summary>
    private static async Task<(bool IsKnown, EtcdMemberStatus? Status)> AskAsync(EtcdClient client, string url)
    {
        try
        {
            return (true, await client.Maintenance.GetStatusAsync(url, s_probe, TestContext.Current.CancellationToken));
        }
        catch (EtcdException e)
        {
            return (e is not EtcdTimeoutException, null);
        }
    }

    private static string Role(EtcdMemberStatus? status) =>
        status is null ? "" : status.Leader == 0 ? "without a leader" : status.Leader == status.Header.MemberId ? "leader" : "follower";

    // Aspire gives health only to what is "Running".
    private static string? Health(CustomResourceSnapshot? cluster) => cluster?.HealthStatus?.ToString() ?? cluster?.State?.Text;

    private CustomResourceSnapshot? State(string resource) =>
        application.ResourceNotifications.TryGetCurrentState(resource, out ResourceEvent? now) ? now.Snapshot : null;

    private string Shown(string resource, string property) => State(resource)?.Properties.FirstOrDefault(p => p.Name == property)?.Value as string ?? "";

    private void KeepSilence(string member, bool isKnown)
    {
        if (isKnown)
        {
            _silentSince.Remove(member);
            return;
        }

        _silentSince.TryAdd(member, Stopwatch.GetTimestamp());
        TimeSpan time = Stopwatch.GetElapsedTime(_silentSince[member]);
        if (time > Silent.GetValueOrDefault(member))
            Silent[member] = time;
    }

    private void Compare(string what, string truth, string? shown)
    {
        if (shown == truth)
        {
            _wrong.Remove(what);
            return;
        }

        // If the truth has changed meanwhile, the dashboard gets new time to follow.
        if (!_wrong.TryGetValue(what, out (string Truth, long Since) wrong) || wrong.Truth != truth)
            _wrong[what] = wrong = (truth, Stopwatch.GetTimestamp());

        TimeSpan time = Stopwatch.GetElapsedTime(wrong.Since);
        if (time > Longest.GetValueOrDefault(what))
            Longest[what] = time;
        if (time > s_long && _told.Add((what, wrong.Since)))
            TestContext.Current.TestOutputHelper!.WriteLine($"{DateTime.UtcNow:HH:mm:ss} {what}: shown as \"{shown}\", but it is \"{truth}\"");
    }
}
