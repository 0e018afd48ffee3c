using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Volumes;

/// <summary>The requests of a <see cref="HostProcess"/> that carry no Raft messages.</summary>
internal sealed class HostCalls(VolumeCluster cluster, HostProcess process) : ServiceCalls
{
    protected override Task<T> AskAsync<T>(IReadOnlyList<string> urls, Func<IProcess, Task<T>> serve, CancellationToken cancellation)
    {
        process.Checker.OnContact();
        TaskCompletionSource<T> answer = TaskSource.New<T>();
        void Break() => process.DoAfter(1, () => answer.TryFail(new PeerCallException("the connection is broken")));

        cluster.Carry(process.Host, urls[0], Break, there =>
        {
            if (there.Process is not { IsListening: true } other)
            {
                Break();
                return;
            }

            other.WhenEnded.Add(Break);
            other.Do(() => cluster.Scheduler.Observe(AnswerAsync(other, serve, end => cluster.Carry(there, process.Host.Url, Break, _ =>
            {
                other.WhenEnded.Remove(Break);
                process.Do(() => end(answer));
            }))));
        });
        return answer.Task.WaitAsync(cancellation);
    }
}
