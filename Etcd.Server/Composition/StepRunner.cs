using Etcd.Server.Archive.Writing;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Node;

namespace Etcd.Server.Composition;

/// <summary>Runs a member's blocking steps for the host's threads, and stops the member if the store's or the watch hub's step fails.</summary>
internal sealed class StepRunner(
    ServerOptions options, DirectoryGuard directory, ReplicatedState state, MemberNode node, BackgroundMaintenance maintenance, ArchiveWriter? archive)
{
    // Only the thread of the store's step uses it.
    private Exception? _storeFailure;

    /// <inheritdoc cref="ServerMember.Run"/>
    public TimeSpan Run(MemberStep step) => step switch
    {
        MemberStep.Log => node.RunLogOnce() ? TimeSpan.Zero : Timeout.InfiniteTimeSpan,
        MemberStep.Apply => node.RunApplyOnce(),
        MemberStep.Store => RunStore(),
        MemberStep.Archive => archive?.RunOnce() ?? Timeout.InfiniteTimeSpan,
        _ => RunWatches(),
    };

    private TimeSpan RunStore()
    {
        // A checkpoint would fail in a deleted directory, and would corrupt a copy that has replaced it. This process may then have the last
        // copy of the data, so a failure stops it only once the directory is back.
        if (!directory.IsInPlace())
            return options.SafeTimeout;

        if (_storeFailure is { } failure)
        {
            node.Fail(failure);
            return Timeout.InfiniteTimeSpan;
        }

        try
        {
            return state.Store.RunDiskOnce() ? TimeSpan.Zero : maintenance.Scrub.RunOnce();
        }
        catch (Exception e)
        {
            // The state on the disk is unknown now.
            _storeFailure = e;
            return RunStore();
        }
    }

    private TimeSpan RunWatches()
    {
        try
        {
            return state.Watches.RunOnce();
        }
        catch (Exception e)
        {
            node.Fail(e);
            return Timeout.InfiniteTimeSpan;
        }
    }
}
