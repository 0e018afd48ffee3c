namespace Shop;

/// <summary>An entry in the page's event list.</summary>
internal sealed record Note(DateTimeOffset At, string Text);

/// <summary>The newest events of the cluster and of shipping.</summary>
internal sealed class RecentEvents
{
    private const int Max = 5;

    private readonly Lock _lock = new();
    private readonly Queue<Note> _notes = new();
    private string? _leader;
    private string? _shipping;

    /// <summary>The last few, the newest first.</summary>
    public Note[] Newest
    {
        get
        {
            lock (_lock)
                return [.. _notes.Reverse()];
        }
    }

    public void Killed(string member) => Add($"{member} was killed");

    public void Frozen(string member) => Add($"{member} was frozen");

    /// <summary>Notes what has changed since the last call.</summary>
    public void Add(string? leader, string? shipping)
    {
        if (leader is not null && leader != _leader)
        {
            Add(_leader is null ? $"{leader} is the leader" : $"{leader} took over from {_leader}");
            _leader = leader;
        }

        if (shipping is not null && shipping != _shipping)
        {
            _shipping = shipping;
            Add($"Shipping runs on {shipping}");
        }
    }

    private void Add(string text)
    {
        lock (_lock)
        {
            if (_notes.Count == Max)
                _notes.Dequeue();

            _notes.Enqueue(new Note(DateTimeOffset.Now, text));
        }
    }
}
