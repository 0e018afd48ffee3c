using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.Configuration;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Config;

/// <summary><c>config status PREFIX</c>.</summary>
internal sealed class ConfigStatusCommand()
    : ConfigCommand(
        "status <prefix>",
        "Shows what each instance runs, and what it has read; fails if one rejects the settings, fails with them or started with others",
        arguments: 1)
{
    protected override async Task RunAsync(Invocation call, ServerConnection server, EtcdSettingsStore store, CancellationToken cancellation)
    {
        EtcdRollout rollout = await store.GetRolloutAsync(cancellation);
        IReadOnlyList<EtcdSealingKeyUse> keys = await store.GetSealingKeysAsync(cancellation);
        server.Print(RolloutOutput.OfStatus(rollout, await store.GetRunningRolloutsAsync(cancellation), keys));
        if (RolloutOutput.FaultOf(rollout, keys) is not null)
            throw new CommandFailedException(ExitCodes.Error);
        if (rollout.Total == 0)
            call.Terminal.Error.WriteLine($"Warning: {RolloutOutput.FailureOf(rollout)}");
    }
}
