using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Config;

/// <summary><c>config diff PREFIX FILE</c>.</summary>
internal sealed class ConfigDiffCommand : ConfigCommand
{
    // Not diff's 1: in etcdctl that is any error, and CI must tell drift from an outage.
    private const int Different = 7;

    private readonly Flag<string> _format = SettingsFiles.NewFormatFlag();
    private readonly Flag<bool> _ignoreExtra = Flag.Switch("ignore-extra", "ignore the settings that are not in the file");
    private readonly Flag<bool> _showSecrets = ChangeOutput.NewShowSecretsFlag();

    public ConfigDiffCommand()
        : base("diff [options] <prefix> <file>", $"Compares the settings with a file; exits with {Different} if they differ", arguments: 2)
    {
        Add(_format, SettingsFiles.InClear, _ignoreExtra, _showSecrets);
    }

    protected override async Task RunAsync(Invocation call, ServerConnection server, EtcdSettingsStore store, CancellationToken cancellation)
    {
        IReadOnlyDictionary<string, string?> settings = SettingsFiles.Read(call, _format);
        // A file without settings may not prune, but it can be compared. A copy is no longer a file.
        if (settings.Values.All(value => value is null))
            settings = new Dictionary<string, string?>(settings);

        EtcdSettingsPlan plan = await store.PlanImportAsync(settings, prune: !call.Get(_ignoreExtra), cancellationToken: cancellation);
        PlanReview review = await PlanReview.ReadAsync(call, store, plan, needsEdits: false, listsRollouts: true, cancellation);
        server.Print(new ChangeOutput(call.Get(_showSecrets)).Of(review));
        // A pipeline that imports only on a difference must not leave a candidate to commit.
        if (plan.Changes.Count > 0 || review.Running.Any(plan.Ends))
            throw new CommandFailedException(Different);
    }
}
