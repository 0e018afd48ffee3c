using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;

namespace Etcd.Configuration;

/// <summary>
/// Runs the asynchronous parsers again on a timer, since what they fetch can change without a change in etcd. That is for the keys in use, also while
/// etcd is away or a newer revision is rejected.
/// </summary>
public sealed partial class EtcdConfigurationProvider
{
    private async Task RefreshAsync(CancellationToken cancellation)
    {
        TimeSpan interval = _source.ParserRefreshInterval;
        for (int failures = 0; ; failures = _state.RefreshFailure is null ? 0 : failures + 1)
        {
            await Task.Delay(failures == 0 || Backoff.After(failures) > interval ? interval : Backoff.After(failures), _source.TimeProvider, cancellation).ConfigureAwait(false);
            if (_state.Settings.View is not { } view)
                continue;
            // Outside the gate: a slow vault must not hold up changes.
            ParsedValues parsed = await _parsers.ParseAsync(view, refreshes: true, keeps: true, cancellation).ConfigureAwait(false);
            await _gate.WaitAsync(cancellation).ConfigureAwait(false);
            try
            {
                await RebuildAsync(cancellation).ConfigureAwait(false);
                NoteRefresh(parsed.FirstFailure);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                NoteRefresh(e as EtcdConfigurationException ?? new EtcdConfigurationException($"Building the settings failed with {e.GetType()}."));
            }
            finally
            {
                Report();
                _gate.Release();
            }
        }
    }

    /// <exception cref="EtcdConfigurationException">The new values are invalid; the settings are unchanged.</exception>
    private async Task RebuildAsync(CancellationToken cancellation)
    {
        SettingsSnapshot previous = _state.Settings;
        if (previous.View is not { } view)
            return;
        SettingsSnapshot next = await BuildAsync(view, cancellation).ConfigureAwait(false) with { Origin = previous.Origin };
        if (!next.ChangedSince(previous).Any())
            return;
        RequireValid(next, previous);
        Publish(_state.Refresh(next), await RenewCandidateAsync(_view ?? view, cancellation).ConfigureAwait(false));
        Save();
    }

    private void NoteRefresh(EtcdConfigurationException? failure)
    {
        if (failure is not null && _state.RefreshFailure is null)
            ConfigurationLog.RefreshFailed(_log, failure.Message);
        _state = _state.EndRefresh(failure);
    }
}
