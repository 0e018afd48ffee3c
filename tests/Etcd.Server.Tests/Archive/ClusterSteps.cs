using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Tests.LiveRestore;
using Etcd.Server.Tests.Node;

namespace Etcd.Server.Tests.Archive;

/// <summary>What the archive's tests do to a stepped cluster.</summary>
internal static class ClusterSteps
{
    public static void Wait(this TestCluster cluster, int seconds) => cluster.Tick(seconds * 10);

    /// <summary>Lets hours pass, with the members running.</summary>
    public static void Idle(this TestCluster cluster, int hours)
    {
        for (int hour = 0; hour < hours; hour++)
        {
            cluster.Clock.Advance(TimeSpan.FromHours(1));
            cluster.Tick(2);
        }
    }

    /// <summary>Runs a call to its end. No time passes.</summary>
    public static T Finish<T>(this TestCluster cluster, Task<T> call)
    {
        cluster.Run();
        Assert.True(call.IsCompleted, "the call does not complete");
        return call.GetAwaiter().GetResult();
    }

    /// <summary>Puts a key, and returns its revision.</summary>
    public static long Write(this TestCluster cluster, string key = "k", string value = "v") =>
        cluster.Finish(cluster.Elect().Put(key, value)).Revision;

    /// <summary>Puts a key, and lets two seconds pass: it gets its own piece of the log and its own second.</summary>
    public static long WriteAndWait(this TestCluster cluster, string value = "v")
    {
        long revision = cluster.Write("k", value);
        cluster.Wait(2);
        return revision;
    }

    /// <summary>Publishes the members' attributes, as each start of the real program does.</summary>
    public static void Announce(this TestCluster cluster)
    {
        TestMember leader = cluster.Elect();
        foreach (TestMember member in cluster.Running)
            cluster.Finish(leader.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.ClusterMemberAttrSet, AttributesCommand.Encode(member.Id, "m", []))));
    }

    /// <summary>Restores a snapshot into the running cluster, as etcdctl does by default.</summary>
    public static SwitchedState RestoreLive(this TestCluster cluster, byte[] snapshot)
    {
        TestMember leader = cluster.Elect();
        ILiveRestores liveRestores = leader.Member.Api.LiveRestores;
        PreparedSnapshot prepared = cluster.Finish(leader.InOrder(() => liveRestores.PrepareAsync(SavedSnapshot.Pieces(snapshot), 0, default)));
        return cluster.Finish(leader.InOrder(() => liveRestores.SwitchKeepingLeasesAsync(prepared.Id, default)));
    }
}
