using System.Security.Cryptography;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// A snapshot as a stream: etcd's database file followed by its SHA-256 hash, as etcdctl writes them. The hash is verified at the end of the stream.
/// Supports asynchronous reads by one reader only.
/// </summary>
/// <example>
/// <code>
/// await using EtcdSnapshotStream snapshot = await client.Maintenance.SnapshotAsync();
/// await using FileStream file = File.Create("backup.db");
/// await snapshot.CopyToAsync(file);   // throws if the hash does not match
/// </code>
/// </example>
public sealed class EtcdSnapshotStream : Stream
{
    private const int PageBytes = 512;

    private readonly Endpoint? _endpoint;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly byte[] _tail = new byte[SHA256.HashSizeInBytes];
    private AsyncServerStreamingCall<SnapshotResponse>? _call;
    private ReadOnlyMemory<byte> _chunk;
    private int _tailBytes;
    private long _total;
    private long _notReceived;
    private bool _ended;
    private bool _disposed;

    internal EtcdSnapshotStream(Endpoint endpoint) => _endpoint = endpoint;

    /// <summary>A snapshot that has been received in full.</summary>
    internal EtcdSnapshotStream(ReadOnlyMemory<byte> content, string version) =>
        (_chunk, _total, _ended, Version) = (content, content.Length, true, version);

    /// <summary>The version of the member's storage, such as 3.6.0; empty if the member does not report it (before v3.6).</summary>
    public string Version { get; private set; } = "";

    /// <summary>
    /// The number of bytes left to read, as last reported by the member. Use it with <see cref="Position"/> to show progress.
    /// </summary>
    public long RemainingBytes => _chunk.Length + _notReceived;

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanSeek => false;

    /// <inheritdoc/>
    public override bool CanWrite => false;

    /// <inheritdoc/>
    public override long Length => throw new NotSupportedException();

    /// <summary>The number of bytes read so far.</summary>
    public override long Position
    {
        get => _total - _chunk.Length;
        set => throw new NotSupportedException();
    }

    /// <inheritdoc/>
    /// <exception cref="EtcdException">The connection was lost, or the data does not match its hash.</exception>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (buffer.IsEmpty)
            return 0;
        while (_chunk.IsEmpty)
        {
            if (_ended || !await MoveAsync(cancellationToken).ConfigureAwait(false))
                return 0;
        }

        int count = Math.Min(buffer.Length, _chunk.Length);
        _chunk[..count].CopyTo(buffer);
        _chunk = _chunk[count..];
        return count;
    }

    /// <inheritdoc/>
    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken)
    {
        ValidateBufferArguments(buffer, offset, count);
        return ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();
    }

    /// <summary>Not supported: it would block a thread on the network. Use <see cref="ReadAsync(Memory{byte}, CancellationToken)"/>.</summary>
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException("Read a snapshot with ReadAsync or CopyToAsync.");

    /// <inheritdoc/>
    public override void Flush()
    {
    }

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void SetLength(long value) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    /// <summary>Starts the call and waits for the first bytes.</summary>
    internal async ValueTask OpenAsync(CallExecutor callExecutor, bool requireLeader, DateTime deadline, CancellationToken cancellation)
    {
        CallHeaders headers = await callExecutor.HeadersAsync(deadline, cancellation).ConfigureAwait(false);
        var options = new CallOptions(headers.For(requireLeader), deadline);
        _call = _endpoint!.Invoker.AsyncServerStreamingCall(RpcMethods.Snapshot, null, options, new SnapshotRequest());
        try
        {
            await MoveAsync(cancellation).ConfigureAwait(false);
        }
        catch (EtcdException e)
        {
            callExecutor.NoteFailure(e, _endpoint, headers);
            throw callExecutor.Explain(e, "snapshot", null);
        }
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing && !_disposed)
        {
            _disposed = true;
            _call?.Dispose();
            _endpoint?.Leave();
            _hash.Dispose();
        }

        base.Dispose(disposing);
    }

    private async ValueTask<bool> MoveAsync(CancellationToken cancellation)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        try
        {
            if (await _call!.ResponseStream.MoveNext(cancellation).ConfigureAwait(false))
            {
                Take(_call.ResponseStream.Current);
                return true;
            }
        }
        catch (Exception e) when (CallExecutor.Translate(e, _endpoint, changes: false, cancellation) is { } translated)
        {
            throw translated;
        }

        _ended = true;
        Check();
        return false;
    }

    private void Take(SnapshotResponse response)
    {
        if (response.Version.Length != 0)
            Version = response.Version;
        _chunk = response.Blob.Memory;
        _total += _chunk.Length;
        _notReceived = (long)response.RemainingBytes;
        Hash(_chunk.Span);
    }

    // The last bytes are the hash, but which bytes are last is known only at the end.
    private void Hash(ReadOnlySpan<byte> bytes)
    {
        int sure = Math.Max(0, _tailBytes + bytes.Length - _tail.Length);
        int fromTail = Math.Min(sure, _tailBytes);
        _hash.AppendData(_tail.AsSpan(0, fromTail));
        _tail.AsSpan(fromTail, _tailBytes - fromTail).CopyTo(_tail);
        _tailBytes -= fromTail;
        _hash.AppendData(bytes[..(sure - fromTail)]);
        bytes[(sure - fromTail)..].CopyTo(_tail.AsSpan(_tailBytes));
        _tailBytes += bytes.Length - (sure - fromTail);
    }

    private void Check()
    {
        // A database consists of whole pages, so the length reveals a file without a hash.
        if (_total % PageBytes != SHA256.HashSizeInBytes || !_hash.GetHashAndReset().AsSpan().SequenceEqual(_tail))
            throw new EtcdException($"The snapshot of {_total} bytes from {_endpoint?.Address.Text} does not match its hash.");
    }
}
