using System.Collections.Immutable;

namespace Etcd.Executable.Tests.Restarts;

/// <summary>
/// Keeps a number of instances in service, and replaces them one at a time whenever the program has run. Like a Deployment, it stops an
/// instance only when its successor is ready, retries a successor that crashes, and drops an unready one for a newer roll.
/// </summary>
internal sealed class Supervisor : IAsyncDisposable
{
    private readonly Func<ServiceInstance> _start;
    private readonly RollProgram _program;
    private readonly int _replicas;
    private readonly PeriodicTimer _pace = new(TimeSpan.FromMilliseconds(50));
    private readonly Task _running;
    private volatile ImmutableList<Replica> _serving = [];
    private volatile ImmutableList<ServiceInstance> _crashed = [];
    private volatile Replica? _successor;
    private volatile int _startsLeft = int.MaxValue;

    public Supervisor(int replicas, RollProgram program, Func<ServiceInstance> start)
    {
        (_replicas, _program, _start) = (replicas, program, start);
        _running = Task.Run(async () =>
        {
            while (await _pace.WaitForNextTickAsync())
                await ReconcileAsync();
        });
    }

    public ServiceInstance[] Serving => [.. _serving.Select(static replica => replica.Instance)];

    /// <summary>The successors that have exited before they were ready.</summary>
    public IReadOnlyList<ServiceInstance> Crashed => _crashed;

    public ServiceInstance? Successor => _successor?.Instance;

    /// <summary>Whether it has nothing to do, or may not do it.</summary>
    public bool IsIdle => _running.IsFaulted ? throw _running.Exception : (IsRolledOut || _startsLeft == 0) && _successor is null;

    private bool IsRolledOut => _serving.Count(replica => replica.Roll == _program.Runs) == _replicas;

    /// <summary>Call it while idle.</summary>
    public void PauseAfter(int starts) => _startsLeft = starts;

    public void Resume() => _startsLeft = int.MaxValue;

    public async ValueTask DisposeAsync()
    {
        _pace.Dispose();
        await _running;
    }

    private async Task ReconcileAsync()
    {
        if (_successor is not { } successor)
        {
            if (IsRolledOut || _startsLeft == 0)
                return;
            _successor = new(_program.Runs, _start());
            _startsLeft--;
            return;
        }

        if (successor.Instance.Process.HasExited)
            _crashed = _crashed.Add(successor.Instance);
        else if (await successor.Instance.IsReadyAsync())
            await PutInServiceAsync(successor);
        else if (successor.Roll < _program.Runs)
            await successor.Instance.StopAsync();
        else
            return;
        _successor = null;
    }

    private async Task PutInServiceAsync(Replica successor)
    {
        successor.Instance.BeginCalls();
        Replica? oldest = _serving.Count == _replicas ? _serving[0] : null;
        _serving = [.. _serving.Where(replica => replica != oldest), successor];
        if (oldest is not null)
            await oldest.Instance.StopAsync();
    }

    private sealed record Replica(int Roll, ServiceInstance Instance);
}
