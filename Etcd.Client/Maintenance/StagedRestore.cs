using Etcd.Protocol.Restorepb;

namespace Etcd.Client;

/// <summary>The state behind an <see cref="EtcdPreparedRestore"/>.</summary>
internal interface IStagedRestore : IAsyncDisposable
{
    ValueTask<EtcdRestoreResult> SwitchAsync(bool keepsLeases, EtcdCallOptions? options, CancellationToken cancellation);
}

/// <summary>Switches to a snapshot that the members hold, or discards it. Either way, the schedules keep their state.</summary>
internal sealed class StagedRestore(EtcdConnection connection, ulong id, long revisionBefore) : IStagedRestore
{
    private readonly ScheduleRestorer _schedules = new(connection);
    private bool _isOver;
    private bool _mayHaveSwitched;

    public async ValueTask DisposeAsync()
    {
        if (_isOver)
            return;

        _isOver = true;
        try
        {
            await connection.CallExecutor.CallAsync(
                RpcMethods.DiscardRestore, new DiscardRequest { Id = id }, null, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is EtcdException or ObjectDisposedException)
        {
            // The snapshot was already used or replaced, or no member is reachable. In the latter case, the members discard it themselves.
        }

        if (_mayHaveSwitched)
            await _schedules.WriteBackAsync(revisionBefore).ConfigureAwait(false);
    }

    public static async ValueTask<EtcdPreparedRestore> CreateAsync(
        EtcdConnection connection, PrepareResponse response, CancellationToken cancellation)
    {
        var header = EtcdHeader.From(response.Header);
        var staged = new StagedRestore(connection, response.Id, header.Revision);
        try
        {
            await staged._schedules.FindAsync(cancellation).ConfigureAwait(false);
            return new EtcdPreparedRestore(staged, header, response.Revision, response.Keys);
        }
        catch (OperationCanceledException)
        {
            await staged.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Removes the default timeout. The duration of these calls depends on the size of the store, so only the caller can set a
    /// limit.
    /// </summary>
    public static EtcdCallOptions WithoutTimeout(EtcdCallOptions? options) =>
        options is null
            ? new EtcdCallOptions { Timeout = Timeout.InfiniteTimeSpan }
            : options with { Timeout = options.Timeout ?? Timeout.InfiniteTimeSpan };

    public async ValueTask<EtcdRestoreResult> SwitchAsync(bool keepsLeases, EtcdCallOptions? options, CancellationToken cancellation)
    {
        if (_isOver)
            throw new InvalidOperationException("The cluster has switched to this snapshot already, or it was discarded.");

        // Do not save the schedules again after a lost response, because the keys may already be the snapshot's.
        if (!_mayHaveSwitched)
            await _schedules.SaveAsync(cancellation).ConfigureAwait(false);
        Rpc<SwitchRequest, SwitchResponse> method = keepsLeases ? RpcMethods.SwitchRestoreKeepingLeases : RpcMethods.SwitchRestore;
        SwitchResponse switched;
        try
        {
            switched = await connection.CallExecutor.CallAsync(method, new SwitchRequest { Id = id }, WithoutTimeout(options), cancellation)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or EtcdException { OutcomeUnknown: true })
        {
            _mayHaveSwitched = true;
            throw;
        }

        _isOver = true;
        await _schedules.WriteBackAsync(switched.Header.Revision).ConfigureAwait(false);
        await _schedules.MarkRestoredAsync(cancellation).ConfigureAwait(false);
        var result = new EtcdRestoreResult(EtcdHeader.From(switched.Header), switched.ReplacedRevision)
        {
            KeptSchedules = _schedules.Kept.ToArray(),
            Warnings = _schedules.Warnings.Distinct().ToArray(),
        };
        return switched.Leases is { } leases ? result with { Kept = new(leases.Kept), Omitted = new(leases.Omitted) } : result;
    }
}
