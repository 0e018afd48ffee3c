using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Server.Snapshots.OfflineRestore;

namespace Etcd.Utl.Snapshots;

/// <summary>The flags that describe the data directory of a member of a new cluster.</summary>
/// <param name="folder">The help text of --data-dir.</param>
internal sealed class NewMemberFlags(string folder)
{
    private static readonly RestoreOptions Defaults = new();

    private readonly Flag<string> _walDir = Flag.Text("wal-dir", "WAL directory; inside the data directory by default");
    private readonly Flag<string> _cluster = Flag.Urls("initial-cluster", "members of the new cluster, as name=url,...", Defaults.InitialCluster);

    private readonly Flag<string> _token =
        Flag.Text("initial-cluster-token", "token that makes the new cluster's IDs unique", Defaults.InitialClusterToken);

    private readonly Flag<string> _peerUrls =
        Flag.Urls("initial-advertise-peer-urls", "peer URLs that this member advertises", Defaults.InitialAdvertisePeerUrls);

    private readonly Flag<string> _name = Flag.Text("name", "name of this member", Defaults.Name);
    private readonly Flag<ulong> _bump = Flag.Unsigned("bump-revision", "amount to add to the latest revision; requires --mark-compacted");
    private readonly Flag<bool> _markCompacted =
        Flag.Switch("mark-compacted", "mark everything before the new revision as compacted; requires --bump-revision");

    /// <summary>The folder to create (--data-dir).</summary>
    public Flag<string> DataDir { get; } = Flag.Text("data-dir", folder);

    public void AddTo(ConsoleCommand command)
    {
        command.Add(DataDir);
        command.Add(_walDir);
        command.Add(_cluster);
        command.Add(_token);
        command.Add(_peerUrls);
        command.Add(_name);
        command.Add(_bump);
        command.Add(_markCompacted);
    }

    /// <summary>Whether --bump-revision was given, if only as zero.</summary>
    public bool HasBump(Invocation call) => call.Has(_bump);

    /// <summary>The options of a restore, without the snapshot.</summary>
    /// <exception cref="CommandFailedException">The flags contradict each other.</exception>
    public RestoreOptions OptionsOf(Invocation call)
    {
        var options = new RestoreOptions
        {
            DataDir = call.Get(DataDir),
            WalDir = call.Get(_walDir),
            Name = call.Get(_name),
            InitialCluster = call.Get(_cluster),
            InitialClusterToken = call.Get(_token),
            InitialAdvertisePeerUrls = call.Get(_peerUrls),
            BumpRevision = call.Get(_bump),
            MarkCompacted = call.Get(_markCompacted),
            ForEtcd = true,
        };
        return (options.BumpRevision > 0) == options.MarkCompacted
            ? options
            : throw new CommandFailedException(ExitCodes.BadArguments, "--mark-compacted required if --revision-bump > 0");
    }
}
