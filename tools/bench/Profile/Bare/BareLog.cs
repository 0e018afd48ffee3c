using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Etcd.Server.Hosting;
using Etcd.Server.Io;
using Etcd.Server.Io.Os;

namespace Etcd.Bench.Profile.Bare;

/// <summary>
/// Makes puts durable, with one thread at a time: it writes all that wait into a file that is filled with zeros, syncs once and reports them. No checksums, and
/// the file begins anew when it is full.
/// </summary>
internal sealed class BareLog : IDisposable
{
    private const int FileBytes = 64 << 20;
    private const int GroupBytes = 1 << 20;

    private readonly Lock _turn = new();
    private readonly ConcurrentQueue<BarePut> _waiting = new();
    private readonly List<BarePut> _group = [];
    private readonly byte[] _bytes = new byte[2 * GroupBytes];
    private readonly Action<List<BarePut>> _synced;
    private readonly IDataFile _file;
    private readonly WorkerThread _thread;
    private int _end;

    public BareLog(string folder, Action<List<BarePut>> synced)
    {
        _synced = synced;
        _file = OsFileSystem.Instance.Open(Path.Combine(folder, "bare-log"), FileOpenMode.CreateOrTruncate);
        // Page by page: the system would keep larger writes in larger pieces, and each sync would go through a whole piece.
        for (int at = 0; at < FileBytes; at += Environment.SystemPageSize)
            _file.WriteAt(_bytes.AsSpan(0, Environment.SystemPageSize), at);

        _file.FullSync();
        _thread = new WorkerThread("bare-log", WriteGroup);
        _thread.Start();
    }

    /// <summary>Takes a put of less than a megabyte.</summary>
    /// <param name="put">The put.</param>
    /// <param name="callerWrites">Whether the caller goes on to <see cref="WriteGroup"/>, in place of the log's thread.</param>
    public void Add(BarePut put, bool callerWrites = false)
    {
        _waiting.Enqueue(put);
        if (!callerWrites)
            _thread.Wake();
    }

    public void Dispose()
    {
        _thread.Dispose();
        _file.Dispose();
    }

    // Inlined into the loop of its thread, it would count as waiting for work.
    [MethodImpl(MethodImplOptions.NoInlining)]
    public bool WriteGroup()
    {
        using Lock.Scope turn = _turn.EnterScope();
        int length = 0;
        while (length < GroupBytes && _waiting.TryDequeue(out BarePut? put))
        {
            put.Request.CopyTo(_bytes, length);
            length += put.Request.Length;
            _group.Add(put);
        }

        if (_group.Count == 0)
            return false;

        int at = _end + length > FileBytes ? 0 : _end;
        _file.WriteAt(_bytes.AsSpan(0, length), at);
        _file.DataSync();
        _end = at + length;
        _synced(_group);
        _group.Clear();
        return true;
    }
}
