using Microsoft.Extensions.Logging;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// Deletes objects for the archive writer, on a best-effort basis. No restore depends on a delete, so a failure, such as a
/// missing permission, does not interrupt the backup. The failure is logged once, and further deletes back off. Retention
/// removes leftover objects later.
/// </summary>
internal sealed class ArchiveDeleter(IArchiveTarget target, ArchiveOptions options, TimeProvider clock, ILogger log)
{
    private volatile Failure? _failure;

    /// <summary>Whether the last delete has failed. Any thread.</summary>
    public bool IsFailing => _failure is not null;

    /// <summary>Deletes an object, unless deletes are paused.</summary>
    public void DeleteUnlessPaused(string name)
    {
        if (_failure is not { } failure || clock.GetElapsedTime(failure.At) >= failure.Pause)
            TryDelete(name);
    }

    /// <summary>Deletes an object. Returns false if that has failed.</summary>
    public bool TryDelete(string name)
    {
        try
        {
            target.Delete(name);
        }
        catch (IOException e)
        {
            if (_failure is null)
                ArchiveLogMessages.CannotDelete(log, e.Message);

            TimeSpan pause = _failure?.Pause * 2 ?? options.RetryPause;
            _failure = new Failure(clock.GetTimestamp(), pause < options.DeletePauseMax ? pause : options.DeletePauseMax);
            return false;
        }

        if (_failure is not null)
            ArchiveLogMessages.DeletesAgain(log);

        _failure = null;
        return true;
    }

    /// <summary>Clears the last failure. Called when this member becomes the leader or a follower.</summary>
    public void Reset() => _failure = null;

    private sealed record Failure(long At, TimeSpan Pause);
}
