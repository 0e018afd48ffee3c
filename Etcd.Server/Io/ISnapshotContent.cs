namespace Etcd.Server.Io;

/// <summary>A state that can be written out while its source keeps changing. Cheap to create, but holds memory until disposed.</summary>
internal interface ISnapshotContent : IDisposable
{
    /// <summary>Number of bytes that <see cref="WriteTo"/> writes.</summary>
    long Length { get; }

    /// <summary>
    /// Writes the state in large chunks. Blocks on the target, so do not call it on a thread that serves requests. Call it once.
    /// </summary>
    /// <param name="target">Receives the state.</param>
    void WriteTo(Stream target);
}
