using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Validation;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Rollouts;

/// <summary>Validates, shows and withdraws candidates, through the provider's loop. Safe for concurrent use.</summary>
internal sealed class CandidateRunner(
    ReloadPort port, LoadOptions options, StoreReader reader, SettingsFactory factory,
    SettingsValidator validator, UserCallbackRunner callbacks, ILogger log)
{
    private static readonly TimeSpan CommitReadTimeout = TimeSpan.FromSeconds(2);

    // How long a check may block the reload loop, which protects validators that are not thread-safe. A check that takes longer
    // continues concurrently with reloads.
    private static readonly TimeSpan CheckHoldMax = TimeSpan.FromMilliseconds(500);

    /// <summary>The newest keys that the provider has read.</summary>
    public StoreView? View => port.State.View;

    public CandidateOverlay OverlayOf(Candidate candidate, HealthSampler? sampler = null) =>
        new(candidate, options, factory, validator, log) { Sampler = sampler };

    /// <summary>Validates a candidate over the stored settings, also while another one runs. It changes and remembers nothing.</summary>
    public async Task<CandidateOutcome> CheckAsync(Candidate candidate, CancellationToken cancellation)
    {
        Task<CandidateOutcome> trying = Task.FromResult(new CandidateOutcome(null));
        await port.SendAsync(new ReloadEvent.Examine(StartAsync), cancellation).ConfigureAwait(false);
        return await trying.WaitAsync(cancellation).ConfigureAwait(false);

        async Task<ExamineResult?> StartAsync(IReloadContext loop)
        {
            trying = TryAsync(OverlayOf(candidate), new DetachedContext(loop.State, callbacks, cancellation));
            await ((Task)trying)
                .WaitAsync(CheckHoldMax, options.TimeProvider.ForDeadlines, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return null;
        }
    }

    /// <returns>
    /// Null if the overlay was shown, in which case its <see cref="CandidateOverlay.Outcome"/> has the result; otherwise why it was
    /// not shown.
    /// </returns>
    public async Task<CandidateOutcome?> ShowAsync(CandidateOverlay overlay, CancellationToken cancellation)
    {
        try
        {
            return await port.SendAsync(new ReloadEvent.ShowOverlay(overlay), cancellation).ConfigureAwait(false) ? null : new(null);
        }
        catch (EtcdConfigurationException e)
        {
            return new(CandidateState.Refused, e.Message);
        }
    }

    /// <summary>Goes back to the stored settings.</summary>
    /// <param name="mayBeCommitted">Whether to read them first, so that a committed candidate stays in effect without a gap.</param>
    /// <param name="cancellation">Cancels the call.</param>
    public async Task WithdrawAsync(bool mayBeCommitted, CancellationToken cancellation)
    {
        if (port.State is { Overlay: null, InitialOverlay: null })
            return;
        StoreView? newest = mayBeCommitted ? await TryReadAsync(cancellation).ConfigureAwait(false) : null;
        await port.SendAsync(new ReloadEvent.HideOverlay(newest), cancellation).ConfigureAwait(false);
    }

    private static async Task<CandidateOutcome> TryAsync(CandidateOverlay overlay, DetachedContext context)
    {
        try
        {
            return context.State is { IsProvisional: false, View: { } view } && overlay.Fits(view)
                ? new(CandidateState.Valid, Settings: await overlay.BuildAsync(view, context).ConfigureAwait(false))
                : new(null);
        }
        catch (EtcdConfigurationException e)
        {
            return new(CandidateState.Refused, e.Message);
        }
    }

    private async Task<StoreView?> TryReadAsync(CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(CommitReadTimeout, options.TimeProvider.ForDeadlines);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            return await reader.ReadAsync(limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && (LoadFailures.IsFailure(e) || e is OperationCanceledException))
        {
            return null;
        }
    }

    private sealed class DetachedContext(ReloadState state, UserCallbackRunner callbacks, CancellationToken cancellation) : IReloadContext
    {
        public ReloadState State => state;

        public CancellationToken Cancellation => cancellation;

        public Task<T> CallAsync<T>(string what, Func<T> code) => callbacks.RunDetachedAsync(what, code);
    }
}
