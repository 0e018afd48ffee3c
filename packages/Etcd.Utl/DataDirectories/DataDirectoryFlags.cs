using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Server.Io.Os;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Utl.Databases;

namespace Etcd.Utl.DataDirectories;

/// <summary>The flags that name a member's folders.</summary>
internal sealed class DataDirectoryFlags
{
    /// <summary>The log's folder (--wal-dir).</summary>
    public Flag<string> WalDir { get; } = Flag.Text("wal-dir", "WAL directory, if outside the data directory");

    /// <summary>The data directory (--data-dir).</summary>
    public Flag<string> DataDir { get; } = Flag.Text("data-dir", "Required. Data directory of a stopped member");

    /// <summary>What to do with <see cref="UncommittedWrites"/> (--uncommitted).</summary>
    public Flag<string> Uncommitted { get; } =
        Flag.Text(UncommittedWrites.FlagName, "whether to include or exclude writes after the commit index of a data directory");

    /// <summary>The choice of --uncommitted; null if the user made none.</summary>
    public bool? IncludesUncommitted(Invocation call) => call.Has(Uncommitted) ? UncommittedWrites.ParseChoice(call.Get(Uncommitted)) : null;

    /// <summary>Opens the folder that --data-dir names.</summary>
    public StoppedDataDirectory Open(Invocation call)
    {
        call.RequireFlags(DataDir);
        return Open(call, call.Get(DataDir));
    }

    /// <summary>Opens a state: a file with a database, or the data directory of a member.</summary>
    /// <param name="call">The command.</param>
    /// <param name="path">The file or the folder.</param>
    public IDatabase OpenDatabase(Invocation call, string path)
    {
        bool includes = IncludesUncommitted(call) ?? false;
        if (!PathExistence.IsDirectory(path))
            return EtcdDatabase.OpenVerified(path, UtlCommand.WaitOf(call));

        var state = MemberState.Load(Open(call, path), Progress.Of(call), ownsFolder: true, includesUncommitted: includes);
        if (state.Uncommitted is { } writes)
            call.Terminal.Error.WriteLine($"Warning: {writes}. {UncommittedWrites.Outcome(includes)}");

        return state;
    }

    private StoppedDataDirectory Open(Invocation call, string path) =>
        StoppedDataDirectory.Open(OsFileSystem.Instance, path, call.Get(WalDir), UtlCommand.WaitOf(call));
}
