namespace Etcd.Server.Compaction;

/// <summary>
/// Keeps a number of revisions (--auto-compaction-mode=revision): checks every five minutes, as etcd does, and compacts everything older.
/// </summary>
/// <param name="retention">How many revisions to keep.</param>
/// <param name="clock">The clock.</param>
internal sealed class RevisionRetention(long retention, TimeProvider clock) : ICompactionRetention
{
    private long _waitsSince = clock.GetTimestamp();
    private long _compacted;
    private bool _isCompacting;

    /// <inheritdoc/>
    public TimeSpan RetryInterval { get; } = TimeSpan.FromMinutes(5);

    /// <inheritdoc/>
    public long? Next(long revision, bool isPaused)
    {
        long now = clock.GetTimestamp();
        if (_isCompacting || clock.GetElapsedTime(_waitsSince, now) < RetryInterval)
            return null;

        _waitsSince = now;
        long target = revision - retention;
        if (isPaused || target <= 0 || target == _compacted)
            return null;

        _isCompacting = true;
        return target;
    }

    /// <inheritdoc/>
    public void Done(long revision, bool succeeded)
    {
        _isCompacting = false;
        _compacted = succeeded ? revision : _compacted;
        _waitsSince = clock.GetTimestamp();
    }
}
