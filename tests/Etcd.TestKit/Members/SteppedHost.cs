using Etcd.Server;
using Etcd.Server.DataDirectory;
using Etcd.Server.Io;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.TestKit.Members;

/// <summary>Runs a member on one thread. Nothing happens except the steps that the test runs, in its order.</summary>
internal sealed class SteppedHost(IFileSystem files, TimeProvider clock, IPeerTransport peers) : IMemberHost, ICompletionScheduler
{
    private readonly Queue<IThreadPoolWorkItem> _answers = new();
    private readonly Lock _gate = new();
    private readonly HashSet<MemberStep> _asleep = [];

    /// <summary>Wraps parts of the node.</summary>
    public Func<NodeDependencies, NodeDependencies> Wrap { get; init; } = static dependencies => dependencies;

    public IPeerCalls Calls { get; init; } = new UnreachablePeers();

    public NodeDependencies Dependencies { get; private set; } = null!;

    public IHistoryCheck History { get; private set; } = null!;

    public FakeLogCollector Logged { get; } = new();

    public IFileSystem Files => files;

    public TimeProvider Clock => clock;

    public ILogger Log => new FakeLogger(Logged);

    public ICompletionScheduler CompletionScheduler => this;

    public IPeerConnections Connect(PeerIdentity self, Action removed)
    {
        History = self.History!;
        return new MemoryConnections(peers) { Calls = Calls };
    }

    public NodeDependencies Observe(NodeDependencies dependencies, RecoveredMember recovered) => Dependencies = Wrap(dependencies);

    public void Start(ServerMember member)
    {
    }

    public void Wake(MemberStep step)
    {
        lock (_gate)
            _asleep.Remove(step);
    }

    /// <summary>Runs a step as its thread would: once it has found nothing to do, only after a wake-up.</summary>
    /// <returns>Whether it did something.</returns>
    public bool RunIfAwake(MemberStep step, Func<bool> run)
    {
        lock (_gate)
        {
            if (!_asleep.Add(step))
                return false;
        }

        bool any = run();
        if (any)
            Wake(step);

        return any;
    }

    public ValueTask StopAsync() => ValueTask.CompletedTask;

    // Lock, because a continuation that the test awaits may run on another thread and post more work.
    public void Post(IThreadPoolWorkItem work)
    {
        lock (_gate)
            _answers.Enqueue(work);
    }

    /// <summary>Runs a step whose tasks go on as answers (<see cref="RunAnswers"/>), and not on other threads.</summary>
    public T RunInOrder<T>(Func<T> step)
    {
        SynchronizationContext? before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(new AnswerContext(this));
        try
        {
            return step();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    /// <summary>Completes the pending answers.</summary>
    /// <returns>Whether there were any.</returns>
    public bool RunAnswers()
    {
        bool any = false;
        while (true)
        {
            IThreadPoolWorkItem? next;
            lock (_gate)
            {
                if (!_answers.TryDequeue(out next))
                    return any;
            }

            any = true;
            next.Execute();
        }
    }

    private sealed class AnswerContext(SteppedHost host) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => host.Post(new Continuation(host, d, state));
    }

    private sealed class Continuation(SteppedHost host, SendOrPostCallback callback, object? state) : IThreadPoolWorkItem
    {
        public void Execute() => host.RunInOrder(() =>
        {
            callback(state);
            return true;
        });
    }
}
