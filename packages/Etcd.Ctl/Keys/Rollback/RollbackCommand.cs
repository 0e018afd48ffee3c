using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Cluster.Restores;
using Etcd.Ctl.Config;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Work;
using Etcd.Protocol.Errors;
using Grpc.Core;

namespace Etcd.Ctl.Keys.Rollback;

/// <summary>
/// <c>rollback KEY [RANGE_END] --to TIME</c>: brings keys back to an earlier state. etcd's own etcdctl has no such command.
/// </summary>
internal sealed class RollbackCommand : ClientCommand
{
    private readonly Flag<string> _to =
        Flag.Text("to", "rollback target: a revision (1042), a duration ago (10m) or a time (2026-05-01T14:00:00Z, 14:00)");
    private readonly Flag<long> _from =
        Flag.Number("from-revision", "change only keys that are still as at this revision, such as that of a dry run");
    private readonly Flag<bool> _prefix = Flag.Switch("prefix", "roll back all keys that begin with <key>");
    private readonly Flag<bool> _fromKey = Flag.Switch("from-key", "roll back <key> and all keys after it");
    private readonly Flag<bool> _all = Flag.Switch("all", "roll back all keys");
    private readonly Flag<bool> _dryRun = Flag.Switch("dry-run", "only show what would change");
    private readonly Flag<bool> _showSecrets = ChangeOutput.NewShowSecretsFlag();
    private readonly Flag<bool> _withoutLease =
        Flag.Switch("restore-without-lease", "also restore keys whose lease no longer exists, without a lease");
    private readonly Flag<bool> _exact = ExactMode.NewFlag();
    private readonly Flag<IReadOnlyList<string>> _exclude = Flag.Texts("exclude", "skip the keys that begin with this prefix (repeatable)");

    public RollbackCommand()
        : base("rollback [options] [key] [range_end] --to <time>", "Rolls keys back to an earlier revision or time", CommandGroups.Keys)
    {
        Add(_to, _from, _prefix, _fromKey, _all, _dryRun, _showSecrets, _withoutLease, _exact, _exclude);
    }

    public override string Details => """
        Rolls keys back to an earlier revision or time.

        The keys are written with ordinary transactions, a hundred or so at a time, so watchers see the change in steps. A key that is modified
        concurrently is kept; the command then exits with 1. Before it writes, it prints the commands that finish and undo it.
        Keys that have a lease now or had one then, such as locks, are reported and skipped, unless --exact is given.
        Schedules are skipped too, unless all keys to roll back are below schedules/.
        A time requires a server that records revision times; a revision works with any. The target must not be compacted.

          etcdctl rollback --prefix config/ --to 10m --dry-run
          etcdctl rollback --prefix config/ --to 10m
        """;

    public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments;

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        EtcdRange range = RangeOf(call);
        CheckExclusions(call, range);
        if (!call.Has(_to))
            throw Refusals.BadArguments("rollback needs --to with a revision, a duration or a time");

        if (call.Has(_from) && call.Get(_from) < 1)
            throw Refusals.BadArguments("--from-revision needs a revision");

        call.RequireFormat(RollbackOutput.Formats);
        EtcdPointInTime to = PointOf(HistoryPoint.Parse(_to.Name, call.Get(_to)));
        if (call.Get(_exact))
            ExactMode.Warn(call);
        if (call.Get(_withoutLease))
            call.Terminal.Error.WriteLine("Warning: a lock that --restore-without-lease revives stays held until its key is deleted.");
        if (ScheduleText.RollbackWarning(range) is { } warning)
            call.Terminal.Error.WriteLine($"Warning: {warning}");

        await using var server = ServerConnection.Open(call);
        try
        {
            if (call.Get(_dryRun))
                await ShowAsync(server, call, range, to, cancellation);
            else
                await RunAsync(server, call, range, to, cancellation);
        }
        catch (EtcdException e) when (IsOwn(e))
        {
            throw new CommandFailedException(ExitCodes.Error, e.Message, e);
        }
    }

    private EtcdRange RangeOf(Invocation call)
    {
        if (call.Get(_all))
        {
            return call.Arguments.Count == 0 && !call.Get(_prefix) && !call.Get(_fromKey)
                ? EtcdRange.All
                : throw Refusals.BadArguments("--all takes no key");
        }

        if (call.Arguments.Count is 0 or > 2)
            throw Refusals.BadArguments("rollback needs one argument as key and an optional argument as range_end, or --all");

        if (call.Get(_prefix) && call.Get(_fromKey))
            throw Refusals.BadArguments("`--prefix` and `--from-key` cannot be set at the same time, choose one");

        EtcdKey key = RawText.Encode(call.Arguments[0]);
        bool isWide = call.Get(_prefix) || call.Get(_fromKey);
        if (call.Arguments.Count > 1)
        {
            return isWide ? throw Refusals.BadArguments("too many arguments, only accept one argument when `--prefix` or `--from-key` is set")
                : RawText.Encode(call.Arguments[1]) is var end && key < end ? EtcdRange.Between(key, end)
                : throw Refusals.BadArguments("range_end must come after the key");
        }

        return call.Get(_prefix) ? EtcdRange.Prefix(key)
            : call.Get(_fromKey) ? EtcdRange.From(key)
            : key.IsEmpty ? throw Refusals.BadArguments("the key must not be empty")
            : EtcdRange.Single(key);
    }

    /// <summary>A mistyped prefix, or an unset shell variable, would roll back the very keys that the user wants to protect.</summary>
    private void CheckExclusions(Invocation call, EtcdRange range)
    {
        if (call.TextsOf(_exclude).Concat(call.Get(_exclude)).Contains(""))
            throw Refusals.BadArguments("--exclude needs a prefix");

        foreach (string prefix in call.Get(_exclude))
        {
            EtcdRange excluded = PrefixOf(prefix);
            if (!range.Contains(excluded.Start) && !excluded.Contains(range.Start))
            {
                throw Refusals.BadArguments(
                    $"--exclude {GoText.Quote(prefix)} is outside the keys to roll back; give the prefix from the start of the key");
            }
        }
    }

    private static EtcdRange PrefixOf(string text) => EtcdRange.Prefix(RawText.Encode(text));

    private EtcdRollbackOptions OptionsOf(Invocation call) => new()
    {
        EndedLeases = call.Get(_withoutLease) ? EtcdEndedLeasePolicy.RestoreWithoutLease : EtcdEndedLeasePolicy.LeaveOut,
        FromRevision = call.Has(_from) ? call.Get(_from) : null,
        KeepLeases = !call.Get(_exact),
        Exclude = [.. call.Get(_exclude).Select(PrefixOf)],
        CountOnly = true,
    };

    private async Task ShowAsync(ServerConnection server, Invocation call, EtcdRange range, EtcdPointInTime to, CancellationToken cancellation)
    {
        long revision = await server.Client.Kv.FindRevisionAsync(to, null, cancellation);
        long shown = OptionsOf(call).FromRevision
            ?? (await server.Client.Kv.GetRangeAsync(range, new() { CountOnly = true }, cancellation)).Header.Revision;
        IAsyncEnumerable<EtcdRollbackChange> plan =
            server.Client.PlanRollbackAsync(range, EtcdPointInTime.AtRevision(revision), OptionsOf(call) with { FromRevision = shown }, cancellation);
        EtcdRange schedules = PrefixOf("schedules/");
        if (range.Contains(schedules.Start) && range.Contains(schedules.End) && await server.Client.ListSchedulesAsync(cancellation) is not [])
            call.Terminal.Error.WriteLine("Schedules would be skipped, so that no job runs again. To roll them back too, use --prefix schedules/");
        if (server.Style.Format != "simple")
        {
            server.Print(RollbackOutput.Answer(revision, shown, await plan.ToListAsync(cancellation), call.Get(_showSecrets)));
            return;
        }

        long count = 0;
        bool isSame = true;
        await foreach (EtcdRollbackChange change in plan)
        {
            isSame = false;
            count += change.Action is EtcdRollbackAction.Restore or EtcdRollbackAction.Delete ? 1 : 0;
            call.Terminal.Output.WriteLine(RollbackOutput.LineOf(change, call.Get(_showSecrets)));
        }

        call.Terminal.Output.WriteLine($"{count} {(count == 1 ? "key" : "keys")} would change, to the state at revision {revision}");
        if (count > 0)
            call.Terminal.Error.WriteLine($"to change no more than this: {CommandTo(call, revision, shown, _withoutLease)}");
        if (isSame)
            await WarnOfMissingKeyAsync(server, call, range, cancellation);
    }

    /// <summary>Tells whoever forgot --prefix why nothing has changed.</summary>
    private static async Task WarnOfMissingKeyAsync(ServerConnection server, Invocation call, EtcdRange range, CancellationToken cancellation)
    {
        if (range.IsSingle && await server.Client.Kv.GetAsync(range.Start, null, cancellation) is null)
        {
            call.Terminal.Error.WriteLine(
                "The key exists neither now nor in that state. With --prefix, all keys that begin with it are rolled back.");
        }
    }

    private async Task RunAsync(ServerConnection server, Invocation call, EtcdRange range, EtcdPointInTime to, CancellationToken cancellation)
    {
        EtcdRollbackResult result = await RollBackAsync(server.Client, call, range, to, cancellation);
        server.Print(RollbackOutput.Answer(result, Undo(call, result)));
        foreach (EtcdKey schedule in result.KeptSchedules)
            call.Terminal.Error.WriteLine($"Skipped a schedule, so that no job runs again. To roll it back too, use --prefix {KeyText.Of(schedule)}");
        if (result is { RestoredCount: 0, DeletedCount: 0, Kept: [], LeftOut: [] })
            await WarnOfMissingKeyAsync(server, call, range, cancellation);
        if (result.Kept.Count > 0)
        {
            string advice = call.Has(_from)
                ? "To overwrite one, roll it back without --from-revision"
                : $"Stop the writers, or skip their keys with --exclude\n{FinishOrUndo(call, result, overwritesOthers: true)}";
            throw new CommandFailedException(
                ExitCodes.Error, $"{result.Kept.Count} keys were kept, because somebody else has written them. {advice}");
        }
    }

    private async Task<EtcdRollbackResult> RollBackAsync(
        IEtcdClient client, Invocation call, EtcdRange range, EtcdPointInTime to, CancellationToken cancellation)
    {
        using var interruptHandler = new InterruptHandler(cancellation);
        var progress = new RollbackProgress(call.Terminal.Error);
        EtcdRollbackResult? begun = null;
        EtcdRollbackOptions options = OptionsOf(call) with
        {
            Progress = progress,
            BeforeFirstWrite = result =>
            {
                begun = result;
                // Print this up front, because a killed process cannot print it later.
                progress.Print($"rolling back; in case this is interrupted:\n{FinishOrUndo(call, result)}");
            },
        };
        try
        {
            return await progress.FollowAsync(client.RollbackAsync(range, to, options, interruptHandler.Token).AsTask());
        }
        catch (OperationCanceledException e)
        {
            throw new CommandFailedException(
                ExitCodes.Interrupted,
                begun is null ? "interrupted; nothing was changed" : $"{Incomplete(begun)}: interrupted\n{FinishOrUndo(call, begun)}",
                e);
        }
        catch (EtcdRollbackStoppedException e) when (e.InnerException is EtcdException cause)
        {
            string remedy = cause is EtcdCompactedException
                ? $"  only \"etcdctl restore\" can finish it now\n  to undo it and all later writes, unless that revision was compacted too: "
                    + CommandTo(call, e.Result.RevisionBefore, from: null)
                : FinishOrUndo(call, e.Result);
            throw new CommandFailedException(ExitCodes.Error, $"{Incomplete(e.Result)}: {ErrorMessages.TextOf(cause)}\n{remedy}", e);
        }
    }

    // The last transaction may have been committed without a response.
    private static string Incomplete(EtcdRollbackResult result) =>
        $"the rollback stopped after changing at least {result.RestoredCount + result.DeletedCount} keys";

    private string FinishOrUndo(Invocation call, EtcdRollbackResult result, bool overwritesOthers = false)
    {
        long? from = overwritesOthers ? null : OptionsOf(call).FromRevision ?? result.RevisionBefore;
        return $"  to finish it: {CommandTo(call, result.Revision, from, _withoutLease)}\n  to undo it: {Undo(call, result)}";
    }

    // Without --restore-without-lease, which would also revive the keys whose leases have expired since the rollback began.
    private string Undo(Invocation call, EtcdRollbackResult result) => CommandTo(call, result.UndoToRevision, result.UndoFromRevision);

    /// <summary>The command that rolls the same keys back to a revision.</summary>
    private string CommandTo(Invocation call, long revision, long? from, params Flag<bool>[] more)
    {
        Flag<bool>[] switches = [_exact, .. more, _all, _prefix, _fromKey];
        string[] words =
        [
            Name, _to.Name, GoText.Number(revision),
            .. from is { } basis ? [_from.Name, GoText.Number(basis)] : Array.Empty<string>(),
            .. call.TextsOf(_exclude).Select(prefix => $"{_exclude.Name}={prefix}"),
            .. switches.Where(call.Get).Select(flag => flag.Name),
            .. call.HasSeparator ? call.Arguments.Prepend("--") : call.Arguments,
        ];
        return $"{SuggestedCommandLine.Of(call)} {string.Join(' ', words.Select(ShellQuoting.Of))}";
    }

    // The client's own errors say what to do. A member's errors are reported as for every command.
    private static bool IsOwn(EtcdException failure) =>
        failure.InnerException is not RpcException && failure is EtcdCompactedException or { ErrorId: EtcdErrorId.NoSpace }
            or { Code: StatusCode.Unimplemented or StatusCode.FailedPrecondition };

    private static EtcdPointInTime PointOf(HistoryPoint point) =>
        point.Revision > 0 ? EtcdPointInTime.AtRevision(point.Revision)
        : point.Time is { } time ? EtcdPointInTime.At(time)
        : EtcdPointInTime.Ago(point.Ago);
}
