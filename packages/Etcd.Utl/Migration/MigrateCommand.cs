using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Server.Membership;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Migration;

/// <summary>
/// <c>migrate --data-dir DIR --target-version X.Y</c>: converts a data directory for a version of etcd. An etcd directory is changed
/// in place; this server's directory is converted into a new one.
/// </summary>
internal sealed class MigrateCommand : ConsoleCommand
{
    private static readonly Version Lowest = new(3, 5);
    private static readonly Version Highest = new(3, 7);

    private readonly DataDirectoryFlags _folder = new();
    private readonly Flag<string> _target = Flag.Text("target-version", "Required. Target etcd version, such as 3.6 (minimum 3.5)");
    private readonly Flag<string> _output = Flag.Text("output-dir", "data directory to create for etcd, if --data-dir was written by Etcd.Server");
    private readonly Flag<bool> _force = Flag.Switch("force", "set the version of an etcd data directory even if that may make it unreadable");

    public MigrateCommand()
        : base("migrate", "Migrates a data directory to an etcd version; Etcd.Server data is copied to --output-dir")
    {
        Add(_folder.DataDir);
        Add(_folder.WalDir);
        Add(_target);
        Add(_output);
        Add(_force);
    }

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireFlags(_folder.DataDir, _target);
        Version target = ParseTarget(call.Get(_target));
        using StoppedDataDirectory folder = _folder.Open(call);
        if (folder.IsEtcds)
            ChangeEtcds(call, folder, target);
        else
            MakeEtcds(call, folder, target);

        return Task.CompletedTask;
    }

    private static Version ParseTarget(string text)
    {
        string[] parts = text.Split('.');
        if (parts.Length != 2)
            throw new CommandFailedException(ExitCodes.BadArguments, $"wrong target version format, expected \"X.Y\", got {GoText.Quote(text)}");

        try
        {
            Version version = checked(new((int)GoValue.ParseInt64(parts[0]), (int)GoValue.ParseInt64(parts[1])));
            return version >= Lowest
                ? version
                : throw new CommandFailedException(ExitCodes.BadArguments, $"target version \"{version}\" not supported. Minimal \"3.5\"");
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentOutOfRangeException)
        {
            throw new CommandFailedException(ExitCodes.BadArguments, $"failed to parse target version: {e.Message}", e);
        }
    }

    private void ChangeEtcds(Invocation call, StoppedDataDirectory folder, Version target)
    {
        if (call.Has(_output))
            throw new CommandFailedException(ExitCodes.BadArguments, "--output-dir is only for Etcd.Server data directories; an etcd data directory is migrated in place");

        Version before = SchemaMigration.Run(folder, target, call.Get(_force), UtlCommand.WaitOf(call), Progress.Of(call));
        call.Terminal.Error.WriteLine(before == target ? $"storage version up-to-date: {target}" : $"updated storage version: {before} before, {target} now");
    }

    private void MakeEtcds(Invocation call, StoppedDataDirectory folder, Version target)
    {
        string output = call.Get(_output);
        if (output.Length == 0)
            throw new CommandFailedException(ExitCodes.BadArguments, $"{folder.FolderPath} is an Etcd.Server data directory: name a new directory for etcd with --output-dir");

        if (call.Has(_force))
            throw new CommandFailedException(ExitCodes.BadArguments, "--force is only for etcd data directories");

        if (target > Highest)
            throw new CommandFailedException(ExitCodes.BadArguments, $"target version \"{target}\" not supported. Maximal \"{Highest}\"");

        var progress = Progress.Of(call);
        using var state = MemberState.Load(folder, progress);
        string? clusterVersion = state.Members.Version;
        EtcdDataDirectoryWriter.Write(folder.Files, output, state, target, progress);
        ByteOutput to = call.Terminal.Output;
        to.WriteLine($"{output} has the member's data up to revision {state.Revision}, for etcd {target}.");
        if (state.Uncommitted is { } writes)
            to.WriteLine($"Note: {writes}. They are in the new log too, and the cluster commits or discards them when it starts.");

        foreach (string line in FlagAdvice(Path.GetFullPath(output), call.Get(_folder.WalDir)).Concat(ClusterAdvice(state, clusterVersion, target)))
            to.WriteLine(line);
    }

    private static IEnumerable<string> FlagAdvice(string output, string oldWalDir)
    {
        yield return $"Start etcd with --data-dir {output} and this member's other flags. "
            + "Leave out those that etcd --help does not list, such as --archive and --claimed-version.";
        if (oldWalDir.Length == 0)
            yield break;

        yield return $"Remove --wal-dir, also from the environment or the configuration file: etcd must not open the old log in {oldWalDir}.";
        yield return $"To keep the log on a separate disk, first move {Path.Combine(output, "member", "wal")} to a new path there, "
            + "and pass that path as --wal-dir.";
    }

    private static IEnumerable<string> ClusterAdvice(MemberState state, string? clusterVersion, Version target)
    {
        IReadOnlyList<Member> members = state.Members.Members;
        if (members.Count == 1)
            yield break;

        string names = string.Join(", ", members.Select(m => m.Name.Length > 0 ? m.Name : m.Id.ToString()));
        yield return clusterVersion == $"{target}.0"
            ? $"The cluster has {members.Count} members: {names}. Migrate them one at a time; the others can keep running."
            : $"The cluster has {members.Count} members: {names}. Stop all, run this command for each with the same --target-version, and start etcd only then.";
    }
}
