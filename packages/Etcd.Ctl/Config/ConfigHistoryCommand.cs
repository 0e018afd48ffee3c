using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Config;

/// <summary><c>config history PREFIX</c>.</summary>
internal sealed class ConfigHistoryCommand : ConfigCommand
{
    private readonly Flag<long> _limit = Flag.Number("limit", "maximum number of changes (0 for all)");
    private readonly Flag<bool> _showSecrets = ChangeOutput.NewShowSecretsFlag();

    public ConfigHistoryCommand()
        : base("history [options] <prefix>", "Lists who changed which settings, newest first", arguments: 1)
    {
        Add(_limit, _showSecrets);
    }

    protected override async Task RunAsync(Invocation call, ServerConnection server, EtcdSettingsStore store, CancellationToken cancellation)
    {
        // In this order, a rollout that ends in between is not missed.
        IReadOnlyList<EtcdRunningRollout> running = await store.GetRunningRolloutsAsync(cancellation);
        IReadOnlyList<EtcdSettingsHistoryEntry> history = await store.GetHistoryAsync(cancellation);
        running = [.. running.ExceptBy(history.Select(static entry => entry.RolloutId), static rollout => rollout.Progress.Id)];
        if (history.Count + running.Count == 0)
            call.Terminal.Error.WriteLine($"Warning: there is no history of {store.Prefix}");
        long limit = call.Get(_limit);
        server.Print(new ChangeOutput(call.Get(_showSecrets)).Of([.. history.TakeWhile((_, index) => limit <= 0 || index < limit)], running));
    }
}
