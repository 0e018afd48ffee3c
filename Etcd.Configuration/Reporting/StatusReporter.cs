using System.Text.Json;
using System.Threading.Channels;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Reloading;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Reporting;

/// <summary>
/// Keeps a provider's latest status in a leased key, in the background, so that reporting never delays or fails a reload.
/// <para>Key: <c>config-status/{service}/{instance}/{random}</c>; an instance may have several providers. Value:
/// <c>{"service":"Orders","instance":"host-7","layers":["config/"],"revision":41,"rejectedRevision":42,"reason":"..."}</c>. The last two
/// properties are null unless a revision is rejected. <c>problem</c> says why the options fail with the revision in use.
/// <c>rollout</c> is a <see cref="RolloutReport"/>, <c>sealing</c> a <see cref="SealingReport"/>, and <c>facts</c> a
/// <see cref="FactsReport"/>.</para>
/// </summary>
internal sealed class StatusReporter : IStateObserver, IAsyncDisposable
{
    // How long a crashed instance stays listed.
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(15);

    // Keeps the writes of the first instances from slowing the reads of those that are still applying the change.
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(250);

    // Without a quorum a revoke cannot succeed, and must not hold up a shutdown.
    private static readonly TimeSpan RevokeTimeout = TimeSpan.FromMilliseconds(500);

    // A rollout must learn why a process with its candidate has ended, which is worth more than a quick exit.
    private static readonly TimeSpan FinalReportTimeout = TimeSpan.FromSeconds(3);

    private readonly IEtcdClient _client;
    private readonly EtcdConfigurationSource _source;
    private readonly UserCallbackRunner _callbacks;
    private readonly EffectReporter _effects;
    private readonly Func<SealingReport> _describeSealing;
    private readonly ILogger _log;
    private readonly string _key;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Channel<bool> _bell = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private readonly TaskCompletionSource<bool> _firstWrite = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _running;
    private volatile EtcdInstanceReport _reported;

    public StatusReporter(
        IEtcdClient client,
        EtcdConfigurationSource source,
        IReadOnlyList<string> layers,
        UserCallbackRunner callbacks,
        EffectReporter effects,
        Func<SealingReport> describeSealing,
        ILogger log)
    {
        (_client, _source, _callbacks, _effects, _describeSealing, _log) = (client, source, callbacks, effects, describeSealing, log);

        string instance = source.InstanceName ?? $"{Environment.MachineName}-{Environment.ProcessId}";
        _key = $"{BookkeepingKeys.ReportPrefix}{source.ReportAs}/{instance}/{ProviderId}";
        _reported = new(source.ReportAs!, instance, layers, Revision: -1)
        {
            Rollout = RolloutReport.Of(ProviderId) with { Obstacle = source.ReloadOnChange ? null : "reloading is off" },
            Checks = [],
        };
        _running = Background.Run(() => source.TimeProvider.Track(() => RunAsync(_stopping.Token)));
    }

    public string ProviderId { get; } = Guid.NewGuid().ToString("N")[..8];

    /// <summary>Why the user may not write the report; null unless that is known.</summary>
    public string? Refusal { get; private set; }

    /// <summary>Writes the report again if it has changed. Nothing is reported before the first status.</summary>
    public void Refresh()
    {
        if (_reported.Revision >= 0)
            _bell.Writer.TryWrite(true);
    }

    /// <summary>What to leave in the report on disposal, until its lease expires; null to delete the report.</summary>
    public RolloutReport? FinalReport { get; set; }

    public void OnState(ReloadState state)
    {
        if (state.IsProvisional)
            return;
        Queue(report => report with
        {
            Revision = state.Revision,
            RejectedRevision = state.Rejection is null ? null : state.View?.ContentRevision ?? 0,
            Reason = state.Rejection?.Message,
            Problem = (_callbacks.Blockage ?? state.OptionsFailure)?.Message,
        });

        // The effects may have changed even if the status has not.
        Refresh();
    }

    /// <summary>Writes the first report before the host is built, and returns whether that has worked.</summary>
    public Task<bool> ReportEarlyAsync(long revision, RolloutReport rollout)
    {
        Queue(report => report with { Revision = revision, Rollout = rollout });
        return _firstWrite.Task;
    }

    /// <summary>Queues the provider's part in rollouts.</summary>
    public void Report(RolloutReport rollout) => Queue(report => report with { Rollout = rollout });

    /// <summary>Queues the provider's verdicts on checks; null if it cannot read their requests.</summary>
    public void Report(CheckVerdict[]? checks) => Queue(report => report with { Checks = checks });

    /// <summary>Revokes the lease, which deletes the report, or else leaves it to expire. May be called more than once.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Queue(Func<EtcdInstanceReport, EtcdInstanceReport> change)
    {
        lock (_bell)
        {
            (EtcdInstanceReport before, _reported) = (_reported, change(_reported));
            if (_reported != before)
                Refresh();
        }
    }

    private async Task RunAsync(CancellationToken cancellation)
    {
        await _bell.Reader.WaitToReadAsync(cancellation).ConfigureAwait(false);
        string? written = null;
        EtcdSession? session = null;
        try
        {
            for (int failures = 0; ;)
            {
                try
                {
                    session ??= await _client.Leases.CreateSessionAsync(TimeToLive, cancellation).ConfigureAwait(false);
                    using var leased = CancellationTokenSource.CreateLinkedTokenSource(cancellation, session.LostToken);
                    _bell.Reader.TryRead(out _);
                    long began = _source.TimeProvider.GetTimestamp();
                    EtcdInstanceReport status = _reported with { Facts = _effects.DescribeStored(), Sealing = _describeSealing() };

                    // The facts cost time for every key. With many keys, a longer pause limits their share of a core.
                    var pause = TimeSpan.FromTicks(Math.Clamp(10 * _source.TimeProvider.GetElapsedTime(began).Ticks, Delay.Ticks, 4 * Delay.Ticks));
                    string json = JsonSerializer.Serialize(status, StoredJson.Stored.EtcdInstanceReport);
                    if (json != written)
                        await _client.Kv.PutAsync(_key, json, new EtcdPutOptions { Lease = session.LeaseId }, leased.Token).ConfigureAwait(false);
                    (written, failures, Refusal) = (json, 0, null);
                    _firstWrite.TrySetResult(true);
                    await _bell.Reader.WaitToReadAsync(leased.Token).ConfigureAwait(false);
                    await Task.Delay(pause, _source.TimeProvider, leased.Token).ConfigureAwait(false);
                }
                catch (Exception e) when (!cancellation.IsCancellationRequested)
                {
                    written = null;
                    // Keep the lease after other failures. If the report disappeared, commands would stop waiting for this instance.
                    if (session is not null && (session.IsLost || e is EtcdLeaseNotFoundException))
                    {
                        session.Orphan();
                        session = null;
                        continue;
                    }

                    Refusal = e is EtcdAuthException ? $"{Telemetry.MessageWithoutKeys(e)} for {_source.User}" : null;
                    _firstWrite.TrySetResult(false);
                    if (++failures == 1)
                        ConfigurationLog.ReportFailed(_log, _key, Refusal ?? e.Message);
                    await Task.Delay(Backoff.Default.After(failures), _source.TimeProvider, cancellation).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            session?.Orphan();
            bool isAwaited = FinalReport is not null || _reported.Rollout?.StartedWith is not null;
            using var limit = new CancellationTokenSource(isAwaited ? FinalReportTimeout : RevokeTimeout, _source.TimeProvider.ForRetries);
            if (session is not null && FinalReport is { } final)
            {
                string json = JsonSerializer.Serialize(_reported with { Rollout = final }, StoredJson.Stored.EtcdInstanceReport);
                await _client.Kv.PutAsync(_key, json, new EtcdPutOptions { Lease = session.LeaseId }, limit.Token).ConfigureAwait(false);
            }
            else if (session is not null)
            {
                await _client.Leases.RevokeAsync(session.LeaseId, null, limit.Token).ConfigureAwait(false);
            }
        }
    }
}
