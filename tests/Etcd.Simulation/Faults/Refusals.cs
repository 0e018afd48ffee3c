using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;
using Etcd.Simulation.Network;

namespace Etcd.Simulation.Faults;

/// <summary>Refused connections, which start fast elections. A power failure, a pause and a partition refuse nothing.</summary>
internal static class Refusals
{
    /// <summary>The others notice after the process's last messages, unless a link is cut or it has restarted by then.</summary>
    public static void OnProcessEnded(SimCluster cluster, Machine ended)
    {
        SimNetwork network = cluster.Network;
        foreach (Machine other in cluster.Machines.FindAll(static machine => machine.IsUp))
        {
            cluster.Scheduler.At(network.DrainedAt(ended.Id, other.Id), () => network.Carry(other.Id, ended.Id, static () => { }, () =>
            {
                if (ended.Process is null && !network.IsCut(ended.Id, other.Id))
                    Report(other, ended);
            }));
        }
    }

    /// <summary>Tells a member that another refuses connections, whether or not that is true.</summary>
    public static void Report(Machine observer, Machine suspect)
    {
        if (observer.SimMemberProcess is { } simMemberProcess)
            observer.Do(simMemberProcess, () => simMemberProcess.Inbox.ReportRefused(suspect.Id));
    }

    /// <summary>Makes a follower suspect a healthy leader again and again; if the link flaps, it is also down for a while each time.</summary>
    public static void Repeat(SimCluster cluster, SimRandom random, Machine follower, Machine leader, bool linkFlaps, long until)
    {
        long period = random.LogUniform(20 * Scheduler.Millisecond, 3 * Scheduler.Second);
        if (cluster.Scheduler.Now + period > until)
            return;

        if (linkFlaps)
        {
            cluster.Network.Cut(follower.Id, leader.Id);
            cluster.Network.Cut(leader.Id, follower.Id);
            cluster.Scheduler.After(period / 2, cluster.Network.Heal);
        }

        Report(follower, leader);
        cluster.Scheduler.After(period, () => Repeat(cluster, random, follower, leader, linkFlaps, until));
    }
}
