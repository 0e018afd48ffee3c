using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;

namespace Etcd.Configuration;

/// <summary>Runs the asynchronous parsers again on a timer, since what they fetch can change without a change in etcd.</summary>
public sealed partial class EtcdConfigurationProvider
{
    // Why some parsed values are older than the interval.
    private volatile EtcdConfigurationException? _refreshFailure;

    private async Task RefreshAsync(CancellationToken cancellation)
    {
        for (int failures = 0; ; failures = _refreshFailure is null ? 0 : failures + 1)
        {
            TimeSpan pause = failures == 0 || Reading.Backoff.After(failures) > _source.ParserRefreshInterval ? _source.ParserRefreshInterval : Reading.Backoff.After(failures);
            await Task.Delay(pause, _source.TimeProvider, cancellation).ConfigureAwait(false);
            if (Volatile.Read(ref _view) is not { } view)
                continue;
            // Outside the gate: a slow vault must not hold up changes.
            NoteRefresh(await _parsers.ParseAsync(view, refreshes: true, cancellation).ConfigureAwait(false));
            await TryViewAgainAsync(onlyIfRejected: false, cancellation).ConfigureAwait(false);
        }
    }

    private void NoteRefresh(ParsedValues parsed)
    {
        EtcdConfigurationException? failure = parsed.FirstFailure;
        if (failure is not null && _refreshFailure is null)
            ConfigurationLog.RefreshFailed(_log, failure.Message);
        _refreshFailure = failure;
    }
}
