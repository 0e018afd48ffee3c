using Etcd.Server.Io;

namespace Etcd.Server.Archive.Reading;

/// <summary>The dependencies of one restore or verification.</summary>
/// <param name="Target">The archive.</param>
/// <param name="Files">The disk for the states that it builds.</param>
/// <param name="Clock">The clock.</param>
/// <param name="Run">Runs work in the background.</param>
/// <param name="OnCorruption">Called for each corrupt object, even if the operation can succeed without it.</param>
/// <param name="Cancellation">Takes effect between two objects of the archive.</param>
internal sealed record ArchiveReadContext(
    IArchiveTarget Target, IFileSystem Files, TimeProvider Clock, Action<Action> Run, Action<string> OnCorruption, CancellationToken Cancellation);
