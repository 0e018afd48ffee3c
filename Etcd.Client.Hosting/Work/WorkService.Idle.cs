using Etcd.Protocol.Testing;

namespace Etcd.Client.Hosting;

/// <summary>When a group plans again, and how a test's clock learns that it has nothing to do until time passes.</summary>
internal abstract partial class WorkService
{
    private IDisposable? _clockHold;
    private volatile Func<bool> _isBusy = static () => true;

    // The times of day that the last plan holds for; null to plan at every tick. A timer would miss changes of the clock.
    private volatile Rest? _rest;

    /// <summary>How soon to plan again; <see cref="TimeSpan.MaxValue"/> for the next tick.</summary>
    protected virtual TimeSpan NextPlanIn => TimeSpan.MaxValue;

    /// <summary>Whether the last plan depends on no time before <see cref="NextPlanIn"/>, so that ticks need not repeat it.</summary>
    protected virtual bool IsIdle => false;

    public sealed override Task StartAsync(CancellationToken cancellationToken)
    {
        _clockHold ??= Time.Control?.HoldWhile(() => ExecuteTask is not { IsCompleted: true } && _isBusy());
        return base.StartAsync(cancellationToken);
    }

    protected sealed override void OnTick(DateTimeOffset now)
    {
        _wasCutOff = false;
        if (_rest is not { } rest || now < rest.Since || now - rest.Since + TickInterval >= rest.Length)
            Wake();
    }

    protected sealed override Task IdleAsync(Task wait) => IdleAsync(wait, null);

    /// <summary>Call it under the gate, after a plan that began at this time.</summary>
    /// <returns>How long to wait for a change or a tick.</returns>
    private TimeSpan RestAfterPlan(DateTimeOffset since)
    {
        TimeSpan next = NextPlanIn;
        if (next != TimeSpan.MaxValue && View.IsCurrent && !View.ExpectsChange && !IsHindered && MayWork && IsIdle)
            _rest = new(since, next);
        return next > TickInterval ? Timeout.InfiniteTimeSpan : new(Math.Max(next.Ticks, TimeSpan.TicksPerMillisecond));
    }

    /// <param name="wait">The wait.</param>
    /// <param name="changed">The change that ends it early, if it waits for the view.</param>
    private Task IdleAsync(Task wait, Task? changed)
    {
        _isBusy = () =>
        {
            lock (Gate)
                return wait.IsCompleted || (changed is not null && (changed.IsCompleted || View.ExpectsChange));
        };
        return base.IdleAsync(wait);
    }

    private sealed record Rest(DateTimeOffset Since, TimeSpan Length);
}
