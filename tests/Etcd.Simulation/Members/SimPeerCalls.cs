using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Simulation.Members;

/// <summary>Requests over the simulated network: each way takes time and can fail, and the other process can end on the way.</summary>
internal sealed class SimPeerCalls(SimProcess life, SimCluster cluster) : ServiceCalls
{
    protected override Task<T> AskAsync<T>(IReadOnlyList<string> urls, Func<IProcess, Task<T>> serve, CancellationToken cancellation)
    {
        // A member that was replaced has left its URL to another one.
        Machine there = cluster.Machines.FindLast(machine => machine.Url == urls[0])!;
        MemberId to = there.Id;
        TaskCompletionSource<T> answer = TaskSource.New<T>();
        void End(Action<TaskCompletionSource<T>> how) => life.Machine.Do(life, () => how(answer));
        void Break() => End(static asked => asked.TryFail(new PeerCallException("the connection is broken")));

        cluster.Network.Carry(life.Machine.Id, to, Break, () =>
        {
            if (there.Process is not { } other)
            {
                Break();
                return;
            }

            // The system closes the connections of a process that ends.
            other.WhenEnded.Add(Break);
            other.Machine.Do(other, () => cluster.Scheduler.Observe(AnswerAsync(other, serve, end => cluster.Network.Carry(to, life.Machine.Id, Break, () =>
            {
                other.WhenEnded.Remove(Break);
                End(end);
            }))));
        });
        return answer.Task.WaitAsync(cancellation);
    }
}
