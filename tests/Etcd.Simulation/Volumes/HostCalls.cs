using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Volumes;

/// <summary>The requests of a <see cref="HostProcess"/> that carry no Raft messages.</summary>
internal sealed class HostCalls(VolumeCluster cluster, HostProcess process) : ServiceCalls, IReportCalls
{
    public Task<MemberReport> ReportAsync(string url, bool forRecovery, CancellationToken cancellation) =>
        AskAsync([url], other => ((HostProcess)other).Status.ReportAsync(forRecovery, CancellationToken.None), cancellation);

    public Task<string?> OrderAsync(string url, RecoveryOrder order, CancellationToken cancellation) =>
        AskAsync([url], other => ((HostProcess)other).Status.OrderAsync(order, CancellationToken.None), cancellation);

    protected override Task<T> AskAsync<T>(IReadOnlyList<string> urls, Func<IProcess, Task<T>> serve, CancellationToken cancellation)
    {
        TaskCompletionSource<T> answer = TaskSource.New<T>();
        void Break() => process.DoAfter(1, () => answer.TryFail(new PeerCallException("the connection is broken")));

        cluster.Carry(process.Host, urls[0], Break, there =>
        {
            if (there.Process is not { IsListening: true } other)
            {
                Break();
                return;
            }

            other.WhenClosed.Add(Break);
            other.Do(() => cluster.Scheduler.Observe(AnswerAsync(other, serve, end => cluster.Carry(there, process.Host.Url, Break, _ =>
            {
                other.WhenClosed.Remove(Break);
                process.Do(() => end(answer));
            }))));
        });
        return answer.Task.WaitAsync(cancellation);
    }
}
