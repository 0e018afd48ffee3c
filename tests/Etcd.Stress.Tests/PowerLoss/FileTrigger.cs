using System.Text.RegularExpressions;

namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>
/// Runs an action at the Nth inotify event under a directory. Counting begins with the first event that matches a pattern, such as
/// <c>Created member/wal</c>. Writes count only if they match it too, since their number depends on the data and on the load.
/// The action runs on the watcher's thread, because a phase may be over before the thread pool gets to it.
/// </summary>
internal sealed class FileTrigger : IDisposable
{
    private readonly TaskCompletionSource<string> _fired = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly FileSystemWatcher _watcher;
    private readonly Regex _first;
    private readonly int _nth;
    private readonly Action _action;
    private int _seen;

    public FileTrigger(string directory, string firstEvent, int nth, Action action)
    {
        (_first, _nth, _action) = (new Regex(firstEvent), nth, action);
        _watcher = new FileSystemWatcher(directory) { IncludeSubdirectories = true };
        _watcher.Created += Count;
        _watcher.Changed += Count;
        _watcher.Renamed += Count;
        _watcher.Deleted += Count;
        _watcher.EnableRaisingEvents = true;
    }

    /// <summary>Waits until the action has run, and returns a description of the event.</summary>
    public async Task<string> WaitAsync()
    {
        await UntilAsync(() => _fired.Task.IsCompleted, $"file event {_nth}, counted from \"{_first}\"", () => $"There were {_seen}.");
        return await _fired.Task;
    }

    public void Dispose() => _watcher.Dispose();

    private void Count(object sender, FileSystemEventArgs change)
    {
        string description = $"{change.ChangeType} {change.Name}";
        bool counts = _first.IsMatch(description) || (_seen > 0 && change.ChangeType != WatcherChangeTypes.Changed);
        if (!counts || ++_seen != _nth)
            return;

        try
        {
            _action();
            _fired.SetResult($"event {_nth} ({description})");
        }
        catch (Exception e)
        {
            _fired.SetException(e);
        }
    }
}
