using System.Runtime.InteropServices;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Log;

/// <summary>
/// The writes of one <see cref="Ready"/>, and the messages to send once they are durable. The owner of raft fills the job; the
/// log thread reads it and returns it to the owner. Two threads never use it at the same time.
/// </summary>
internal sealed class AppendJob
{
    // Enough for usual jobs; a job that grew for a large batch is trimmed to this.
    private const int CapacityKept = 8192;

    private readonly List<Entry> _entries = [];

    public HardState? HardState { get; private set; }

    public Snapshot? Snapshot { get; private set; }

    /// <summary>The received file that contains <see cref="Snapshot"/>.</summary>
    public string? File { get; private set; }

    public ReadOnlySpan<Entry> Entries => CollectionsMarshal.AsSpan(_entries);

    public List<Message> After { get; } = [];

    public bool MustSync { get; private set; }

    public void Fill(Ready ready, string? file)
    {
        HardState = ready.HardState;
        Snapshot = ready.Snapshot;
        File = file;
        _entries.AddRange(ready.Entries);
        After.AddRange(ready.MessagesAfterAppend);
        MustSync = ready.MustSync;
    }

    public void Clear()
    {
        HardState = null;
        Snapshot = null;
        File = null;
        MustSync = false;
        _entries.Clear();
        After.Clear();
        if (_entries.Capacity > CapacityKept)
            _entries.Capacity = 0;
    }
}
