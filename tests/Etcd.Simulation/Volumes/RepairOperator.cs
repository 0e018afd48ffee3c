using System.Globalization;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;

namespace Etcd.Simulation.Volumes;

/// <summary>
/// An operator who ends all faults, and then only does what the members' logs, <c>recover</c> and <c>diagnose</c> say, until the cluster is
/// healthy. The first two are read as text. Of <c>diagnose</c>, the advice for a lost quorum, a member that is down, and one of
/// another cluster is modeled.
/// </summary>
internal sealed class RepairOperator(VolumeCluster cluster, Deployment deployment)
{
    /// <summary>The bound in docs/reference/lifecycle.md, with a restart and an election before it.</summary>
    public const long ProofTime = 15 * Scheduler.Second;

    private const int RoundsMax = 8;

    private Host[] Hosts => deployment.Hosts;

    public void Run()
    {
        cluster.Trace.Say("operator", "repairs");
        Array.ForEach(Hosts, deployment.Update);
        for (int round = 0; !deployment.BecomesHealthy(); round++)
        {
            cluster.Trace.Say("operator", cluster.Describe());
            Host[] ready = deployment.Ready();
            if (ready.FirstOrDefault(one => ready.Any(other => Knows(one, other) && one.Facts.Log.Contradicts(other.Facts.Log))) is { } split)
                RequireAlert(split, ready);

            // The operator keeps the side with the most members.
            ready = [.. ready.OrderBy(static host => host.Facts.IsStray)
                .ThenByDescending(one => ready.Count(other => !one.Facts.Log.Contradicts(other.Facts.Log)))];
            if (round == RoundsMax || (ready.Length == 0 && !cluster.HasMistake))
                throw new SimulationFailure("advice", $"has not led to a healthy cluster: {cluster.Describe()}");

            if (ready.Length > 0)
                Rejoin(ready[0], [.. Hosts.Where(host => !ready.Contains(host) || host.Facts.Log.Contradicts(ready[0].Facts.Log))]);
            else if (cluster.Flags.AutoBootstrap)
                Recover();
            else
                Force();
        }
    }

    private static bool Says(string text, string words) => text.Contains(words, StringComparison.Ordinal);

    private void RequireAlert(Host split, Host[] ready)
    {
        if (!cluster.MayHaveRivals || !ready.Any(static host => host.Process?.Serving?.Rivals.Count > 0))
            throw new SimulationFailure("split", $"{split.Name} and a peer with another history both acknowledge writes: {cluster.Describe()}");

        cluster.Count(VolumePath.RivalsAlerted);
    }

    /// <summary>Without --auto-bootstrap, the list means nothing to a member with data.</summary>
    private bool Knows(Host one, Host other) => cluster.Flags.AutoBootstrap || one.Process!.Serving!.Members.Any(m => m.PeerUrls[0] == other.Url);

    private void Rejoin(Host serving, Host[] others)
    {
        ulong id = serving.Process!.Serving!.ClusterId;
        deployment.Remove(serving, member => Hosts.All(host => host.Url != member.PeerUrls[0]));
        if (cluster.Flags.AutoBootstrap)
        {
            Host[] wrong = Array.FindAll(others, host => (host.Process?.Serving?.ClusterId ?? id) != id
                || serving.Process.Serving.Rivals.Contains(host.Url)
                || host.Process?.Running?.Member.Rivals.Contains(serving.Url) == true
                || Says(host.Advice, host.Process is { IsWithdrawn: true } ? "restart this member with an empty data directory" : OperatorAdvice.ForCopy));
            Array.ForEach(wrong, static host => host.HoldDown());
            Array.ForEach(wrong, static host => host.Wipe());
            return;
        }

        Array.ForEach(others, static host => host.HoldDown());
        deployment.Remove(serving, member => others.Any(host => host.Url == member.PeerUrls[0]));
        Array.ForEach(others, host => deployment.AddAgain(host, serving));
    }

    private void Recover()
    {
        var options = new RecoverOptions();
        if (Hosts.FirstOrDefault(static host => host.Process is { IsWithdrawn: true } && Says(host.Advice, "recover --keep")) is { } kept && cluster.Random.Chance(0.3))
            options = options with { Keep = kept.Name };

        for (int attempt = 0; attempt < RoundsMax && deployment.Recover(options) is { Length: > 0 } error; attempt++)
        {
            if (Says(error, "then add --gone "))
                options = options with { Gone = error.Split(' ')[^1].Split(',') };
            else if (Says(error, "no source is known to have all"))
                options = Choose(options, cluster.Random.Pick(error.Split('\n')[1..]).Trim().Split(':')[0]);
            else if (Says(error, "stop all but one"))
                Array.ForEach([.. Hosts.Where(host => Says(error, host.Name)).Skip(1)], static host => host.HoldDown());
            else if (Says(error, "Choose one:"))
                options = options with { Timeline = error.Split("--timeline ")[^1].Split(')')[0] };
            else if (Says(error, "the last state before that is"))
                options = options with { To = long.Parse(error.Split(' ')[^1], CultureInfo.InvariantCulture), KeepsArchive = true };
            else if (Says(error, "delete all volumes"))
                Array.ForEach(Hosts, static host => host.Wipe());
            else if (Says(error, "Start at least one"))
                Hosts[0].Wipe();
            else if (Says(error, "add --without-archive"))
                options = options with { WithoutArchive = true, Timeline = "" };
            else
                break;
        }

        Array.ForEach(Hosts, static host => host.Start());
    }

    private static RecoverOptions Choose(RecoverOptions options, string flag) =>
        flag.Split(' ') is ["--keep", var name] ? options with { Keep = name, Timeline = "" } : options with { KeepsArchive = true };

    private void Force()
    {
        Array.ForEach(Hosts, static host => host.HoldDown());
        foreach (Host newest in Hosts.Where(static host => host.Facts.Log.Last > 0).OrderByDescending(static host => host.Facts.Log.Last))
        {
            newest.Flags = newest.Flags with { ForceNewCluster = true };
            newest.Start();
            newest.Flags = newest.Flags with { ForceNewCluster = false };
            if (newest.Process is not null)
                return;

            newest.HoldDown();
        }

        // No data is left.
        Hosts[0].Flags = Hosts[0].Flags with { InitialCluster = cluster.ListOf(1), InitialClusterState = InitialClusterState.New };
        deployment.StartEmpty(Hosts[0].Wipe);
    }
}
