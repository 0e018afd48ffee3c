using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Utl;
using Etcd.Utl.Archives;
using Etcd.Utl.Databases;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Ctl.Cluster.Restores;

/// <summary>
/// <c>restore FILE</c> and <c>restore --archive LOCATION --to TIME</c>: replaces the running cluster's keys with those of a snapshot,
/// or of an earlier time. etcd's own etcdctl has no such command.
/// </summary>
internal sealed class RestoreCommand : ClientCommand
{
    private readonly Flag<string> _place = Flag.Text("archive", "archive to restore from: a directory or s3://bucket/prefix");
    private readonly ArchiveFlags _archive = new(isPointRequired: true);
    private readonly Flag<string> _scratch = ScratchDirectory.NewFlag();
    private readonly Flag<string> _backup =
        Flag.Text("backup", "file for a backup of the current state; defaults to the archive, or a file in the working directory");
    private readonly Flag<bool> _noBackup = Flag.Switch("no-backup", "do not back up the current state");
    private readonly Flag<bool> _dryRun = Flag.Switch("dry-run", "only show what would be restored");
    private readonly Flag<bool> _exact = ExactMode.NewFlag();

    public RestoreCommand()
        : base(
            "restore [options] {<filename> | --archive <location> --to <time>}",
            "Restores a snapshot or a point in time into the running cluster",
            CommandGroups.Maintenance)
    {
        Add(_place);
        _archive.AddTo(this);
        Add(_scratch, _backup, _noBackup, _dryRun, _exact);
    }

    public override string Details => """
        Restores a snapshot or a point in time into the running cluster.

        All members receive and verify the data, then switch to it atomically. Members, users, roles and alarms are unchanged.
        Current leases and their keys, such as locks, are kept; --exact replaces them with the snapshot's.
        Schedules keep their pauses and outcomes, so that no job runs again.
        Watches are cancelled as compacted, so clients reload. The current state is backed up, and the output shows how to undo the restore.
        Requires root, and all members must be up and running this server. To revert only some keys, use "etcdctl rollback".

          etcdctl restore backup.db
          etcdctl restore --archive /mnt/backup/etcd --to 14:05 --dry-run
          etcdctl restore --archive /mnt/backup/etcd --to 14:05
        """;

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        Check(call);
        if (call.Get(_exact))
            ExactMode.Warn(call);

        await using var server = ServerConnection.Open(call);
        var stepReporter = new StepReporter(call, server.Style.Format == "simple");
        // Handle Ctrl+C, so that the prepared snapshot is discarded and no scratch files are left.
        using var interruptHandler = new InterruptHandler(cancellation);
        try
        {
            await RunAsync(server, call, stepReporter, interruptHandler.Token);
        }
        catch (OperationCanceledException e) when (interruptHandler.Token.IsCancellationRequested)
        {
            throw new CommandFailedException(ExitCodes.Interrupted, "interrupted; nothing was changed", e);
        }
        catch (Exception e) when (Explain(e) is { } failure)
        {
            throw failure;
        }
    }

    private void Check(Invocation call)
    {
        // Check the format now: by the time there is output, the keys are already replaced.
        string format = call.Get(GlobalFlags.Of(call).WriteOut);
        if (format is "fields" or "protobuf")
            throw new CommandFailedException(ExitCodes.BadFeature, $"{format} not supported as output format");

        if (call.Has(_place) ? call.Arguments.Count > 0 || call.Get(_place).Length == 0 : call.Arguments.Count != 1)
            throw Refusals.BadArguments("restore needs either one argument <filename>, or --archive with a directory or s3://bucket/prefix");

        if (call.Has(_place))
        {
            _ = call.Get(_archive.To) is { Length: > 0 } point
                ? HistoryPoint.Parse(_archive.To.Name, point)
                : throw Refusals.BadArguments("restore --archive needs --to with a revision, a duration or a time");
        }

        if (!call.Has(_place) && new IFlag[] { _archive.To, _archive.Timeline, _archive.Endpoint, _scratch }.FirstOrDefault(call.Has) is { } flag)
            throw Refusals.BadArguments($"--{flag.LongName} needs --archive");

        if (call.Get(_noBackup) && call.Has(_backup))
            throw Refusals.BadArguments("`--backup` and `--no-backup` cannot be set at the same time, choose one");
    }

    private async Task RunAsync(ServerConnection server, Invocation call, StepReporter stepReporter, CancellationToken cancellation)
    {
        // Make sure that the cluster responds before starting long work.
        ResponseHeader present = await PresentAsync(server.Keys, cancellation);
        ClusterArchive? archive = call.Has(_place) ? await OpenAsync(server, call, present, stepReporter, cancellation) : null;
        IPreRestoreBackup? back = call.Get(_noBackup) ? null
            : archive is not null && !call.Has(_backup) ? new ArchivePreRestoreBackup(archive, GoBackTo(call))
            : new FilePreRestoreBackup(server, call.Get(_backup));
        if (back is not null)
            await back.CheckAsync(present.Revision, cancellation);

        using RestoreTarget target = archive is null
            ? RestoreTarget.OfFile(call.Arguments[0])
            : await ReadAsync(archive, call, stepReporter, cancellation);
        if (call.Get(_dryRun))
        {
            DatabaseStatus status = await Task.Run(target.Describe, cancellation);
            server.Print(RestoreOutput.Plan(present.Revision, status, target.Archived, back, call.Get(_exact)));
            stepReporter.Report("not checked: whether the members have room for it");
            return;
        }

        EtcdCallOptions? options = call.Has(GlobalFlags.Of(call).CommandTimeout)
            ? new EtcdCallOptions { Timeout = server.Settings.Options.Timeout }
            : null;
        await using EtcdPreparedRestore prepared = await server.Client.Maintenance.PrepareRestoreAsync(target.Content, options, cancellation);
        stepReporter.Report($"all members have revision {prepared.Revision} with {RestoreOutput.CountText(prepared.KeyCount)}");
        if (back is not null)
            stepReporter.Report(await back.CreateAsync(prepared.Header.Revision, cancellation));

        EtcdRestoreResult result = await SwitchAsync(call, prepared, options, back, cancellation);
        if (back?.DescribeLostWrites(result.ReplacedRevision) is { } lost)
            stepReporter.Report(lost);
        foreach (EtcdKey schedule in result.KeptSchedules)
            stepReporter.Report($"kept, so that no job runs again: {KeyText.Of(schedule)}");
        foreach (string warning in result.Warnings)
            call.Terminal.Error.WriteLine($"Warning: {KeyText.Of(warning)}");

        server.Print(RestoreOutput.Done(prepared, target.Archived, result, back, UndoCommand(call, back, result.ReplacedRevision)));
    }

    private async Task<ClusterArchive> OpenAsync(
        ServerConnection server, Invocation call, ResponseHeader present, StepReporter stepReporter, CancellationToken cancellation)
    {
        string? lineage = await ClusterLineage.AskAsync(server.History, isRequired: _archive.TimelineOf(call) is null, cancellation);
        return _archive.Open(
            call, call.Get(_place), new RunningCluster(present.ClusterId, present.Revision, lineage), stepReporter.Report, cancellation);
    }

    private async Task<RestoreTarget> ReadAsync(ClusterArchive archive, Invocation call, StepReporter stepReporter, CancellationToken cancellation)
    {
        RestoreTarget target = await RestoreTarget.OfArchiveAsync(archive, call.Get(_scratch), cancellation);
        target.Archived!.WarnOfCorruption(call);
        stepReporter.Report($"read timeline {target.Archived.Timeline}; time reached: {target.Archived.TimeReached}");
        return target;
    }

    private async Task<EtcdRestoreResult> SwitchAsync(
        Invocation call, EtcdPreparedRestore prepared, EtcdCallOptions? options, IPreRestoreBackup? back, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        try
        {
            return await (call.Get(_exact) ? prepared.SwitchExactAsync(options, cancellation) : prepared.SwitchAsync(options, cancellation));
        }
        catch (Exception e) when (e is OperationCanceledException or EtcdException { OutcomeUnknown: true })
        {
            // Once the prepared snapshot is discarded, the cluster is certain to stay as it is.
            await prepared.DisposeAsync();
            call.Terminal.Error.WriteLine("Warning: if you use schedules, check their pauses and last runs with \"schedule list\"");
            long known = prepared.Header.Revision;
            string kept = back?.Location is { } place
                ? $"; the old ones are in {place}\nto go back: {UndoCommand(call, back, known)}\n{back.DescribePossiblyLostWrites(known)}"
                : "";
            throw new CommandFailedException(
                ExitCodes.Error,
                $"no response to the switch ({e.Message}), "
                    + $"so the cluster has either its old keys or the restored ones: check before you try again{kept}",
                e);
        }
    }

    /// <summary>The command that undoes the restore; null if there is no backup.</summary>
    private string? UndoCommand(Invocation call, IPreRestoreBackup? back, long replacedRevision) =>
        back is null ? null : $"{SuggestedCommandLine.Of(call)} restore {back.UndoArguments(replacedRevision)}{(call.Get(_exact) ? " --exact" : "")}";

    private static async Task<ResponseHeader> PresentAsync(KV.KVClient keys, CancellationToken cancellation) =>
        (await keys.RangeAsync(new RangeRequest { Key = ByteString.CopyFrom(0), CountOnly = true }, cancellationToken: cancellation)).Header;

    private string GoBackTo(Invocation call) =>
        $"--archive {ShellQuoting.Of(call.Get(_place))}"
        + (call.Has(_archive.Endpoint) ? $" --s3-endpoint {ShellQuoting.Of(call.Get(_archive.Endpoint))}" : "") + " --to ";

    /// <summary>
    /// Passes on errors of the member and the archive, which say what to do. Other failures are reported as for every command.
    /// </summary>
    private static CommandFailedException? Explain(Exception failure) => failure switch
    {
        EtcdException { ErrorId: null, InnerException: RpcException { StatusCode: not StatusCode.DeadlineExceeded } rpc }
            when rpc.Status is { DebugException: null, Detail: { Length: > 0 } detail } =>
            new CommandFailedException(ExitCodes.Error, detail, failure),
        EtcdException { Code: StatusCode.Unimplemented } => new CommandFailedException(ExitCodes.Error, failure.Message, failure),
        _ => FileErrors.Explain(failure),
    };
}
