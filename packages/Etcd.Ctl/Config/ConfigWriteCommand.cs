using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;
using Etcd.Ctl.Cluster.Restores;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Config;

/// <summary>Plans a change, applies it at once or gradually unless it is a dry run, and optionally waits for the instances.</summary>
internal abstract class ConfigWriteCommand : ConfigCommand
{
    // How much longer a stage runs while its verdict is in doubt.
    private static readonly TimeSpan StageDoubtMax = TimeSpan.FromSeconds(30);

    private readonly Flag<bool> _dryRun = Flag.Switch("dry-run", "show the changes without writing them");
    private readonly Flag<string> _author = NewAuthorFlag();
    private readonly Flag<string> _comment = Flag.Text("comment", "comment for the history", letter: 'm');
    private readonly Flag<bool> _wait = Flag.Switch("wait", "fail unless all reporting instances accept the change, and show what they have read");
    private readonly Flag<TimeSpan> _waitTimeout = Flag.Duration("wait-timeout", "timeout for --wait", TimeSpan.FromSeconds(30));
    private readonly Flag<bool> _showSecrets = ChangeOutput.NewShowSecretsFlag();
    private readonly RolloutFlags _rollout = new();
    private readonly WaiverFlags _waivers = new();

    protected ConfigWriteCommand(string usage, string summary)
        : base(usage, summary, arguments: 2)
    {
        Add(_dryRun, _author, _comment, _wait, _waitTimeout, _showSecrets, _waivers.SkipCheck, _waivers.AllowPlaintext);
        Add(_rollout.All);
    }

    protected abstract Task<EtcdSettingsPlan> PlanAsync(Invocation call, EtcdSettingsStore store, CancellationToken cancellation);

    protected abstract string DefaultComment(Invocation call);

    /// <summary>Whether a manual edit that the change would overwrite fails the command.</summary>
    protected virtual bool KeepsManualEdits(Invocation call, bool writes) => false;

    /// <summary>Stores a change that is not rolled out.</summary>
    protected virtual Task<EtcdSettingsResult> ApplyAsync(
        EtcdSettingsStore store, EtcdSettingsPlan plan, EtcdSettingsWaivers waivers, string author, string comment, CancellationToken cancellation) =>
        store.ApplyAsync(plan, author, comment, cancellation);

    protected sealed override async Task RunAsync(Invocation call, ServerConnection server, EtcdSettingsStore store, CancellationToken cancellation)
    {
        if (call.Has(_waitTimeout) && !call.Get(_wait))
            throw Refusals.BadArguments("--wait-timeout needs --wait");

        EtcdRolloutOptions? gradual = _rollout.Read(call);
        bool isCheck = call.Get(_rollout.Check);
        if (isCheck && (call.Get(_dryRun) || call.Get(_wait)))
            throw Refusals.BadArguments("--check changes no setting, and waits for the instances itself: omit --dry-run and --wait");
        if (isCheck && call.Get(_waivers.SkipCheck))
            throw Refusals.BadArguments("--check and --skip-check contradict each other");

        var output = new ChangeOutput(call.Get(_showSecrets));
        EtcdSettingsPlan plan = (await PlanAsync(call, store, cancellation)).Waive(_waivers.Read(call));
        bool writes = !isCheck && !call.Get(_dryRun), keepsEdits = KeepsManualEdits(call, writes);
        PlanReview review = await PlanReview.ReadAsync(call, store, plan, keepsEdits, listsRollouts: !writes, cancellation);
        if (keepsEdits && review.Overwritten.Count > 0)
        {
            server.Print(output.Of(review));
            throw new EtcdConfigurationException("Nothing was written: the file overwrites a manual edit. Copy the edit into the file.")
            {
                Failure = EtcdSettingsFailure.ManualEdits,
            };
        }

        // The instances that a restart replaces never open the new values.
        bool isByRestart = gradual?.Restart is not null && !isCheck;
        IReadOnlyList<string> sealing = await store.ReviewSealedValuesAsync(isByRestart ? plan.Waive(EtcdSettingsWaivers.Check) : plan, cancellation);
        ChangeOutput.Warn(call, sealing);
        if (gradual is not null && !isCheck)
            WarnOfTokenExpiry(call, server, gradual);
        // A missing permission on the reports should fail the command before it writes.
        if (call.Get(_wait))
            await store.GetInstancesAsync(cancellation);
        if (call.Get(_dryRun))
        {
            server.Print(output.Of(review));
            return;
        }

        string author = AuthorOf(call.Get(_author), server);
        string comment = call.Has(_comment) ? call.Get(_comment) : DefaultComment(call);
        EtcdSettingsResult result;
        if (gradual is null)
        {
            result = await ApplyAsync(store, plan, _waivers.Read(call), author, comment, cancellation);
            ChangeOutput.Warn(call, result.Warnings.Except(plan.Warnings).Except(sealing));
            server.Print(output.Of(review, result));
            // Only for people: some pipelines fail on any output to stderr.
            if (result.Changes.Count > 0 && !call.Get(_wait) && call.Terminal.IsOfProcess && !Console.IsErrorRedirected)
            {
                call.Terminal.Error.WriteLine(
                    $"Stored. To see what the instances have read: {SuggestedCommandLine.Of(call)} config status {ShellQuoting.Of(store.Prefix)}");
            }
        }
        else
        {
            server.Print(output.Of(review));
            string[] ended = call.Get(_wait)
                ? [.. (await store.GetRunningRolloutsAsync(cancellation)).Where(plan.Ends).Select(static r => r.Progress.Id)]
                : [];
            if (call.Get(_rollout.RestartWith) == RestartRequest.Program)
                gradual = gradual with { Restart = new AppHostRestart(server.Client, store, plan).RunAsync };
            gradual = gradual with { OnProgress = new ProgressOutput(call, server).Show };
            Task<EtcdRolloutProgress> Drive(CancellationToken stop) =>
                isCheck ? store.CheckAsync(plan, author, gradual, stop) : store.RollOutAsync(plan, author, comment, gradual, stop);
            result = new(await RollOutAsync(Drive, cancellation), plan.Changes) { EndedRollouts = ended };
        }

        if (!call.Get(_wait))
            return;

        EtcdRollout rollout = await store.WaitForPropagationAsync(result, call.Get(_waitTimeout), cancellation);
        server.Print(RolloutOutput.OfWait(rollout));
        if (!rollout.IsComplete)
        {
            throw new CommandFailedException(
                ExitCodes.Error, RolloutOutput.FailureOf(rollout) + await UndoHintAsync(call, store, result, rollout, cancellation));
        }
    }

    // Only a warning, because something may renew the file, as the kubelet does.
    private static void WarnOfTokenExpiry(Invocation call, ServerConnection server, EtcdRolloutOptions rollout)
    {
        TimeSpan stage = rollout.Bake + StageDoubtMax;
        TimeSpan longest = rollout.Restart is null ? rollout.CheckTimeout + (rollout.Stages.Count * stage) : rollout.RestartTimeout + stage;
        DateTimeOffset end = DateTimeOffset.UtcNow + longest;
        if (Credentials.ExpiryOf(server.Settings.Options) is { } expiry && expiry < end)
        {
            ChangeOutput.Warn(call, [FormattableString.Invariant($"The token expires at {expiry:u}, but the stages may last until {end:u}. ")
                + "Unless the --token-file is renewed in time, the rollout is taken back."]);
        }
    }

    /// <returns>The revision of the commit.</returns>
    private static async Task<long> RollOutAsync(Func<CancellationToken, Task<EtcdRolloutProgress>> run, CancellationToken cancellation)
    {
        using var interruptHandler = new InterruptHandler(cancellation);
        try
        {
            EtcdRolloutProgress end = await run(interruptHandler.Token);
            ProgressOutput.RequireSuccess(end);
            return end.Revision;
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new CommandFailedException(ExitCodes.Interrupted, "interrupted; no setting has changed", e);
        }
    }

    // An instance that has rejected an earlier change too needs that one undone as well.
    private static async Task<string> UndoHintAsync(
        Invocation call, EtcdSettingsStore store, EtcdSettingsResult result, EtcdRollout rollout, CancellationToken cancellation)
    {
        if (result.Changes.Count == 0)
            return "";

        long[] earlier = rollout.Rejected.Count == 0 ? [] :
        [
            .. (await store.GetHistoryAsync(cancellation)).Where(entry => entry.AbortReason is null).Select(entry => entry.Revision)
                .Where(revision => revision < result.Revision && rollout.Rejected.Any(report => report.Revision > 0 && report.Revision < revision)),
        ];
        return "\n  the change is stored; "
            + $"to undo it: {SuggestedCommandLine.Of(call)} config revert {ShellQuoting.Of(store.Prefix)} {result.Revision}"
            + (earlier.Length == 0
                ? ""
                : $"\n  these earlier changes are not in use either, and may have to be reverted next: {string.Join(", ", earlier)}");
    }
}
