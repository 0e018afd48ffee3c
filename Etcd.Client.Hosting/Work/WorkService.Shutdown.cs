using Etcd.Protocol.Testing;

namespace Etcd.Client.Hosting;

/// <summary>
/// Shutdown: running work may finish within the grace period, and then its results get one more TTL to be recorded.
/// </summary>
internal abstract partial class WorkService
{
    private readonly CancellationTokenSource _graceOver = new();
    private volatile bool _hasGivenUp;

    /// <summary>How long running work may continue once the application stops. The host's shutdown timeout ends it too.</summary>
    protected virtual TimeSpan ShutdownGrace => TimeSpan.Zero;

    /// <summary>
    /// Whether <see cref="Plan"/> still has a result to write, in this session or a later one. Read with the <c>Gate</c> lock held.
    /// </summary>
    protected virtual bool HasUnrecordedResults => false;

    private bool MustRecord
    {
        get
        {
            lock (Gate)
                return HasUnrecordedResults && !_hasGivenUp;
        }
    }

    public sealed override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken).ConfigureAwait(false);
        await _graceOver.CancelAsync().ConfigureAwait(false);
        // Work that was canceled just now needs a moment to stop and to record its result.
        if (ShutdownGrace != TimeSpan.Zero && ExecuteTask is { } running)
        {
            await running.WaitAsync(Options.StopTimeout, Time.ForDeadlines, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public override void Dispose()
    {
        _hasGivenUp = true;
        _graceOver.Cancel();
        base.Dispose();
        _clockHold?.Dispose();
    }

    protected sealed override async Task SuperviseAsync(CancellationToken leaving)
    {
        using var patience = new CancellationTokenSource(Timeout.InfiniteTimeSpan, Time);
        using CancellationTokenRegistration giveUp = patience.Token.Register(() => _hasGivenUp = true);
        var draining = new Lazy<Task>(() => DrainAsync(patience));
        using (leaving.Register(() => _ = draining.Value))
            await base.SuperviseAsync(leaving).ConfigureAwait(false);
        await IdleAsync(draining.Value).ConfigureAwait(false);
        while (MustRecord)
            await AttemptAsync(patience.Token).ConfigureAwait(false);
    }

    private async Task DrainAsync(CancellationTokenSource patience)
    {
        Task finished;
        lock (Gate)
            finished = Task.WhenAll(_workItems.Values.Select(static workItem => workItem.Stopped));
        Wake();
        await finished.WaitAsync(ShutdownGrace, Time, _graceOver.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await StopAll().ConfigureAwait(false);
        patience.CancelAfter(Options.TimeToLive);
    }
}
