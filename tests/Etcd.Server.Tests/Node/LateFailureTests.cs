using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;
using Etcd.Server.Alarms;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Node;

/// <summary>
/// Goal: a request that fails when nobody waits for it any more is no error of the program's: nothing reaches
/// <see cref="TaskScheduler.UnobservedTaskException"/>. Method: everything that can be asked of a member is asked and left, without a quorum and
/// then without the member; then the garbage is collected.
/// </summary>
[Collection(ProcessMemoryTestGroup.Name)]
public sealed class LateFailureTests
{
    [Fact]
    public void Late_failure_causes_no_unobserved_task_exception()
    {
        // What other tests have left behind is theirs.
        Collect();
        var unobserved = new ConcurrentQueue<Exception>();
        void Listen(object? sender, UnobservedTaskExceptionEventArgs args) => unobserved.Enqueue(args.Exception);
        TaskScheduler.UnobservedTaskException += Listen;
        try
        {
            AskAndLeave();
            Collect();
        }
        finally
        {
            TaskScheduler.UnobservedTaskException -= Listen;
        }

        Assert.Empty(unobserved);
    }

    // By itself, so that nothing of it is held on to.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void AskAndLeave()
    {
        var cluster = new TestCluster(3);
        TestMember leader = cluster.Elect();
        cluster.Isolate(leader);
        Ask(leader);
        cluster.Tick(100);
        cluster.Heal();
        cluster.Tick();
        cluster.Isolate(leader);
        Ask(leader);
        leader.Node.Stop();
        cluster.Run();
        _ = Task.FromException(EtcdErrors.Timeout.ToException()).MayFailLate();
    }

    private static void Ask(TestMember member)
    {
        _ = member.Put("k");
        _ = member.Node.LinearizeAsync(CancellationToken.None).AsTask();
        _ = member.Node.WhenApplied(new LogIndex(1_000_000));
        _ = member.Node.TransferLeadershipAsync(new MemberId(2), TimeSpan.FromSeconds(1));
        _ = member.Node.ProposeAsync(RaftCommand.Create(
            RaftCommandKind.Alarm, AlarmCommands.Raise(new RaisedAlarm(member.Id, AlarmKind.NoSpace))));
    }

    private static void Collect()
    {
        for (int i = 0; i < 3; i++)
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
        }
    }
}
