using System.Globalization;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;

namespace Etcd.Ctl.Config;

/// <summary><c>config revert PREFIX REVISION</c>.</summary>
internal sealed class ConfigRevertCommand : ConfigWriteCommand
{
    private readonly Flag<bool> _force = Flag.Switch("force", "also revert settings and feature flags that have changed again since");

    public ConfigRevertCommand()
        : base("revert [options] <prefix> <revision>", "Undoes one change from the history") => Add(_force);

    protected override async Task<EtcdSettingsPlan> PlanAsync(Invocation call, EtcdSettingsStore store, CancellationToken cancellation)
    {
        if (!long.TryParse(call.Arguments[1], CultureInfo.InvariantCulture, out long revision))
            throw Refusals.BadArguments("the revision must be a number from \"config history\"");

        try
        {
            return await store.PlanRevertAsync(revision, call.Get(_force), cancellation);
        }
        catch (EtcdSettingsConflictException e)
        {
            throw new EtcdConfigurationException($"{e.Message} Use --force to revert anyway.", e);
        }
    }

    protected override string DefaultComment(Invocation call) => $"Revert revision {call.Arguments[1]}";
}
