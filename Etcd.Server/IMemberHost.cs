using Etcd.Server.DataDirectory;
using Etcd.Server.Io;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Microsoft.Extensions.Logging;

namespace Etcd.Server;

/// <summary>The blocking work of a member. In production, each step has its own thread (docs/ARCHITECTURE.md, Threads).</summary>
internal enum MemberStep
{
    /// <summary>Writes the log; blocks in fsync.</summary>
    Log,

    /// <summary>Applies committed entries; blocks when it reads the store's files.</summary>
    Apply,

    /// <summary>Writes and scrubs the store's files.</summary>
    Store,

    /// <summary>Matches watches with events.</summary>
    Watch,

    /// <summary>Writes the archive, if there is one; blocks on it.</summary>
    Archive,
}

/// <summary>
/// The environment of a member. The product provides threads, a disk and sockets (<see cref="Hosting.MemberThreads"/>); the simulator and the tests
/// provide substitutes and run the same <see cref="ServerMember"/>.
/// </summary>
internal interface IMemberHost
{
    IFileSystem Files { get; }

    TimeProvider Clock { get; }

    ILogger Log { get; }

    /// <summary>Runs work that must not block its caller, such as completing the responses to clients.</summary>
    ICompletionScheduler CompletionScheduler { get; }

    /// <summary>Creates the connections to the other members. Nothing is sent before <see cref="IPeerConnections.Start"/>.</summary>
    /// <param name="self">The identity of this member.</param>
    /// <param name="removed">Called when another member says that this one was removed from the cluster.</param>
    IPeerConnections Connect(PeerIdentity self, Action removed);

    /// <summary>Lets an observer inspect or wrap the dependencies of the node. Returns those that the node will use.</summary>
    NodeDependencies Observe(NodeDependencies dependencies, RecoveredMember recovered) => dependencies;

    /// <summary>Starts to run the member's steps and ticks.</summary>
    void Start(ServerMember member);

    /// <summary>Signals that a step has work. Any thread, also before <see cref="Start"/>.</summary>
    void Wake(MemberStep step);

    /// <summary>Runs work that may take many seconds, and that no request or step must wait for.</summary>
    /// <param name="work">The work. It must not throw.</param>
    void RunLong(Action work) => CompletionScheduler.Post(new WorkItem(work));

    /// <summary>Completes when no step is running and none will run again.</summary>
    ValueTask StopAsync();
}
