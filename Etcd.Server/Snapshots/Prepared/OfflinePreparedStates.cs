using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;

namespace Etcd.Server.Snapshots.Prepared;

/// <summary>The prepared states of a stopped member, for tools that replay its log. The directory is only read.</summary>
/// <param name="files">The files.</param>
/// <param name="newImport">Begins a state in the store that the log is applied to; true if it must not need space on the disk.</param>
internal sealed class OfflinePreparedStates(PreparedFiles files, Func<bool, StoreImport> newImport) : IPreparedStates
{
    /// <inheritdoc/>
    public PreparedState Take(PreparedStateName name)
    {
        try
        {
            return Load(name, staysInMemory: false);
        }
        catch (FileSystemException e) when (e.Error == FileSystemError.NoSpace)
        {
            // The cluster has switched, so this member must. The next checkpoint writes the state, as soon as there is space.
            return Load(name, staysInMemory: true);
        }
    }

    /// <inheritdoc/>
    public void Withdraw(LogIndex id)
    {
    }

    /// <inheritdoc/>
    public void Forget(LogIndex checkpoint, LogIndex prepared)
    {
    }

    private PreparedState Load(PreparedStateName name, bool staysInMemory)
    {
        StoreImport import = newImport(staysInMemory);
        try
        {
            return files.Load(name, import, checksHash: true, CancellationToken.None);
        }
        catch
        {
            import.Discard();
            throw;
        }
    }
}
