using Etcd.CommandLine.Commands;
using Etcd.Server.Archive.Reading;

namespace Etcd.Utl.Archives;

/// <summary>The snapshot of a state that was built from an archive, for etcdctl. Disposing deletes the state.</summary>
/// <param name="state">The state.</param>
internal sealed class ArchivedSnapshot(ArchivedState state) : IDisposable
{
    /// <summary>The timeline that it is from.</summary>
    public string Timeline => state.Point.Timeline.ToString();

    /// <summary>A time at which the cluster is known to have had this state.</summary>
    public string TimeReached => state.Point.TimeReached;

    /// <summary>Warns about corrupt objects that were found but not needed.</summary>
    public void WarnOfCorruption(Invocation call) => ArchiveRestoreCommand.WarnOfCorruption(call, state.Point);

    /// <summary>Saves it as the file for which the state was built.</summary>
    public void Save() => state.Save();

    /// <summary>Opens the snapshot, which is generated as it is read. Dispose the stream before this object.</summary>
    public Stream Open() => state.OpenSnapshot();

    /// <inheritdoc/>
    public void Dispose() => state.Dispose();
}
