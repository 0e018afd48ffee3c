using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;
using Etcd.Ctl.Cluster.Restores;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Config;

/// <summary>Plans a change, applies it unless it is a dry run, and optionally waits for the instances.</summary>
internal abstract class ConfigWriteCommand : ConfigCommand
{
    private readonly Flag<bool> _dryRun = Flag.Switch("dry-run", "show the changes without writing them");
    private readonly Flag<string> _author = Flag.Text("author", "author for the history (default: the etcd user, or else the OS user)");
    private readonly Flag<string> _comment = Flag.Text("comment", "comment for the history", letter: 'm');
    private readonly Flag<bool> _wait = Flag.Switch("wait", "fail unless all reporting instances apply the change");
    private readonly Flag<TimeSpan> _waitTimeout = Flag.Duration("wait-timeout", "timeout for --wait", TimeSpan.FromSeconds(30));
    private readonly Flag<bool> _showSecrets = ChangeOutput.NewShowSecretsFlag();

    protected ConfigWriteCommand(string usage, string summary)
        : base(usage, summary, arguments: 2)
    {
        Add(_dryRun);
        Add(_author);
        Add(_comment);
        Add(_wait);
        Add(_waitTimeout);
        Add(_showSecrets);
    }

    protected abstract Task<EtcdSettingsPlan> PlanAsync(Invocation call, EtcdSettingsStore store, CancellationToken cancellation);

    protected abstract string DefaultComment(Invocation call);

    protected sealed override async Task RunAsync(Invocation call, ServerConnection server, EtcdSettingsStore store, CancellationToken cancellation)
    {
        if (call.Has(_waitTimeout) && !call.Get(_wait))
            throw new CommandFailedException(ExitCodes.BadArguments, "--wait-timeout needs --wait");

        var output = new ChangeOutput(call.Get(_showSecrets));
        EtcdSettingsPlan plan = await PlanAsync(call, store, cancellation);
        ChangeOutput.Warn(call, plan);
        // A missing permission on the reports should fail the command before it writes.
        if (call.Get(_wait))
            await store.GetInstancesAsync(cancellation);
        if (call.Get(_dryRun))
        {
            server.Answer(output.Of(plan));
            return;
        }

        string?[] authors = [call.Get(_author), server.Settings.Options.Username, Environment.UserName];
        string author = authors.FirstOrDefault(name => !string.IsNullOrEmpty(name)) ?? "unknown";
        string comment = call.Has(_comment) ? call.Get(_comment) : DefaultComment(call);
        EtcdSettingsResult result = await store.ApplyAsync(plan, author, comment, cancellation);
        server.Answer(output.Of(result));
        if (!call.Get(_wait))
            return;

        EtcdRollout rollout = await store.WaitForRolloutAsync(result, call.Get(_waitTimeout), cancellation);
        server.Answer(RolloutOutput.Of(rollout, listsApplied: false));
        if (!rollout.IsComplete)
            throw new CommandFailedException(ExitCodes.Error, RolloutOutput.FailureOf(rollout) + UndoHint(call, store, result));
    }

    private static string UndoHint(Invocation call, EtcdSettingsStore store, EtcdSettingsResult result) => result.Changes.Count == 0
        ? ""
        : $"\n  the change is stored; to undo it: {ProgramLine.Of(call)} config revert {ShellWord.Of(store.Prefix)} {result.Revision}";
}
