using Etcd.Server.Primitives;

namespace Etcd.Server.Node.Apply;

/// <summary>A new state to replace a corrupt one. The apply thread begins and ends it; any thread may cancel it before that.</summary>
/// <param name="index">The index of the last entry contained in it.</param>
/// <param name="term">That entry's term.</param>
/// <param name="open">Opens the state: an etcd database, seekable.</param>
internal sealed class StateReplacement(LogIndex index, Term term, Func<Stream> open)
{
    private readonly TaskCompletionSource<bool> _ended = TaskSource.New<bool>();
    private int _isTaken;

    public LogIndex Index { get; } = index;

    public Term Term { get; } = term;

    /// <summary>True once the state is in place; false if cancelled with nothing changed.</summary>
    public Task<bool> Ended => _ended.Task;

    public Stream Open() => open();

    /// <summary>Begins the replacement; the caller must end it.</summary>
    /// <returns>False if it was cancelled before.</returns>
    public bool TryBegin() => Interlocked.Exchange(ref _isTaken, 1) == 0;

    public void Complete() => _ended.TrySetResult(true);

    public void Fail(Exception why) => _ended.TryFail(why);

    /// <summary>Cancels it, unless it has begun.</summary>
    public void Cancel()
    {
        if (TryBegin())
            _ended.TrySetResult(false);
    }
}
