using System.Security.Cryptography;
using Etcd.Server.Snapshots.State;

namespace Etcd.Server.Tests.LiveRestore;

/// <summary>A member's state as a client saves it: etcd's database, and its SHA-256 behind it.</summary>
internal static class SavedSnapshot
{
    public static async Task<byte[]> OfAsync(ServerMember member)
    {
        using StateExport state = (await member.ExportAsync()).WithLeaseTtlsReset();
        return Of(state);
    }

    public static byte[] Of(StateExport state)
    {
        var database = new MemoryStream();
        state.WriteTo(database);
        return WithHash(database.ToArray());
    }

    public static byte[] WithHash(byte[] database) => [.. database, .. SHA256.HashData(database)];

    /// <summary>The snapshot as it arrives from a client.</summary>
    /// <param name="snapshot">The bytes.</param>
    /// <param name="pieceBytes">How many come at once.</param>
    /// <param name="before">Runs before each piece, with the number of bytes so far.</param>
    public static async IAsyncEnumerable<ReadOnlyMemory<byte>> Pieces(byte[] snapshot, int pieceBytes = 32 * 1024, Func<int, Task>? before = null)
    {
        for (int at = 0; at < snapshot.Length; at += pieceBytes)
        {
            if (before is not null)
                await before(at);

            yield return snapshot.AsMemory(at, Math.Min(pieceBytes, snapshot.Length - at));
        }
    }
}
