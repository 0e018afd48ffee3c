using Etcd.Server.Primitives;

namespace Etcd.Server.Peers;

/// <summary>This member's whole state, for a peer that has lost its own. The SHA-256 of its bytes is sent after them.</summary>
/// <param name="Index">The last entry in the state.</param>
/// <param name="Term">That entry's term.</param>
/// <param name="Chunks">The bytes of etcd's database; each chunk is valid until the next one. Producing the first one scans all
/// records.</param>
/// <param name="Pinned">Keeps the state alive; disposed with this.</param>
internal sealed record PeerStateSource(LogIndex Index, Term Term, IEnumerable<ReadOnlyMemory<byte>> Chunks, IDisposable Pinned) : IDisposable
{
    /// <summary>The approximate size, known without a scan.</summary>
    public long Bytes { get; init; }

    /// <inheritdoc/>
    public void Dispose() => Pinned.Dispose();
}

/// <summary>Another member's state as it arrives.</summary>
/// <param name="Index">The last entry in the state.</param>
/// <param name="Term">That entry's term.</param>
/// <param name="Content">Any number of <see cref="KeepAliveMarker"/>, then <see cref="DataMarker"/>, etcd's database, and the 32 bytes of its SHA-256.</param>
/// <param name="Response">The response that carries the content; disposed with this.</param>
internal sealed record PeerState(LogIndex Index, Term Term, Stream Content, IDisposable Response) : IDisposable
{
    /// <summary>Keep-alive byte, sent while the other member scans its records before the first data.</summary>
    public const byte KeepAliveMarker = 0;

    /// <summary>The database follows.</summary>
    public const byte DataMarker = 1;

    /// <summary>The approximate size of the database; zero if the other member does not send it.</summary>
    public long Bytes { get; init; }

    /// <inheritdoc/>
    public void Dispose()
    {
        Content.Dispose();
        Response.Dispose();
    }
}
