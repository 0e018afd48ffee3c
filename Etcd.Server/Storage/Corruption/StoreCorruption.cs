namespace Etcd.Server.Storage.Corruption;

/// <summary>Bytes on disk that differ from what was written there.</summary>
/// <param name="File">The path of the file.</param>
/// <param name="Offset">The position in the file, if the corruption has one.</param>
/// <param name="Reason">What was found.</param>
/// <param name="IsLost">
/// Whether records are lost, that is, not in memory either. The member repairs other corruption by itself (<see cref="MvccStore.RewriteFile"/>).
/// </param>
internal sealed record StoreCorruption(string File, long? Offset, string Reason, bool IsLost);
