using System.Security.Cryptography;
using Etcd.Server.Io;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Integrity;

/// <summary>
/// Downloads another member's state into a file in the snapshot folder. The file is temporary: it is never synced, and is deleted after use or at the
/// next start. Only what the store makes of it is durable. One download at a time.
/// </summary>
/// <param name="files">The disk.</param>
/// <param name="folder">The folder.</param>
/// <param name="calls">Sends the requests.</param>
/// <param name="headTimeout">How long the other member may take to return the state's index: a linearizable read and a moment.</param>
/// <param name="clock">The clock.</param>
internal sealed class StateDownload(IFileSystem files, string folder, IPeerCalls calls, TimeSpan headTimeout, TimeProvider clock)
{
    // A restart deletes files with this name.
    private const string FileName = "repair.tmp";
    private const int HashBytes = 32;
    private const int BufferBytes = 256 * 1024;

    // The download as a whole has no time limit, but is aborted if no byte arrives for this long. The sender sends keep-alive bytes while it has no
    // data.
    private static readonly TimeSpan Stall = TimeSpan.FromMilliseconds(Limits.PeerSnapshotStallMilliseconds);

    /// <summary>Downloads a member's state.</summary>
    /// <param name="urls">Its peer URLs.</param>
    /// <param name="begun">Called with the state's index before the content arrives.</param>
    /// <param name="stop">Cancelled when the member stops.</param>
    /// <returns>The state; the caller disposes it.</returns>
    /// <exception cref="IOException">The download failed, its hash is wrong, or it cannot be stored.</exception>
    public async Task<Received> FromAsync(IReadOnlyList<string> urls, Action<LogIndex> begun, CancellationToken stop)
    {
        using var limit = new CancellationTokenSource();
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, limit.Token);
        using ITimer timer = clock.CreateTimer(static l => ((CancellationTokenSource)l!).Cancel(), limit, headTimeout, Timeout.InfiniteTimeSpan);
        using PeerState state = await calls.StateAsync(urls, either.Token);
        timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        var space = new DiskSpaceCheck(files, folder, state.Bytes);
        begun(state.Index);
        string path = Path.Combine(folder, FileName);
        var received = new Received(files, path, state.Index, state.Term);
        try
        {
            received.Bytes = await SaveAsync(state.Content, path, space, stop);
            return received;
        }
        catch
        {
            received.Dispose();
            throw;
        }
    }

    private async Task<long> SaveAsync(Stream content, string path, DiskSpaceCheck space, CancellationToken stop)
    {
        using IDataFile file = files.Open(path, FileOpenMode.CreateOrTruncate);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[BufferBytes];
        long written = 0;
        int held = 0;
        await WaitForBeginAsync(content, buffer.AsMemory(0, 1), stop);
        while (true)
        {
            int read = await ReadAsync(content, buffer.AsMemory(held), stop);
            if (read == 0)
                break;

            held += read;
            // Hold back the last bytes received: at the end, they are the hash.
            int ready = held - HashBytes;
            if (ready <= 0)
                continue;

            space.Check(written);
            file.WriteAt(buffer.AsSpan(0, ready), written);
            hash.AppendData(buffer, 0, ready);
            written += ready;
            buffer.AsSpan(ready, HashBytes).CopyTo(buffer);
            held = HashBytes;
        }

        return held == HashBytes && buffer.AsSpan(0, HashBytes).SequenceEqual(hash.GetHashAndReset())
            ? written
            : throw new PeerCallException("the received state is incomplete or does not match its hash");
    }

    private async Task WaitForBeginAsync(Stream content, Memory<byte> one, CancellationToken stop)
    {
        do
        {
            if (await ReadAsync(content, one, stop) == 0)
                throw new PeerCallException("the response ended before the state");

            if (one.Span[0] > PeerState.DataMarker)
                throw new PeerCallException($"the response has {one.Span[0]} where the state should begin");
        }
        while (one.Span[0] == PeerState.KeepAliveMarker);
    }

    private Task<int> ReadAsync(Stream content, Memory<byte> into, CancellationToken stop) =>
        content.ReadAsync(into, stop).AsTask().MayFailLate().WaitAsync(Stall, clock, stop);

    /// <summary>A downloaded state. Disposing it deletes its file.</summary>
    internal sealed class Received(IFileSystem files, string path, LogIndex index, Term term) : IDisposable
    {
        /// <summary>The last entry in the state.</summary>
        public LogIndex Index { get; } = index;

        /// <summary>That entry's term.</summary>
        public Term Term { get; } = term;

        /// <summary>Its size.</summary>
        public long Bytes { get; set; }

        public Stream Open() => new DataFileStream(files.Open(path, FileOpenMode.Read));

        /// <inheritdoc/>
        public void Dispose()
        {
            if (files.FileExists(path))
                files.DeleteFile(path);
        }
    }
}
