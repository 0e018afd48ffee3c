using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Config;

/// <summary><c>config watch PREFIX</c>.</summary>
internal sealed class ConfigWatchCommand()
    : ConfigCommand("watch <prefix>", "Follows the gradual rollout in progress; fails if it is aborted", arguments: 1)
{
    public static EtcdConfigurationException NoRollout(EtcdSettingsStore store) =>
        new($"no rollout of exactly {store.Prefix} is in progress; \"config history\" shows those that have ended");

    protected override async Task RunAsync(Invocation call, ServerConnection server, EtcdSettingsStore store, CancellationToken cancellation)
    {
        var output = new ProgressOutput(call, server);
        EtcdRolloutProgress? last = null;
        await foreach (EtcdRolloutProgress progress in store.WatchRolloutAsync(cancellation))
            output.Show(last = progress);
        ProgressOutput.RequireSuccess(last ?? throw NoRollout(store));
    }
}

/// <summary><c>config abort PREFIX</c>.</summary>
internal sealed class ConfigAbortCommand : ConfigCommand
{
    private readonly Flag<string> _author = NewAuthorFlag();
    private readonly Flag<string> _comment = Flag.Text("comment", "reason for the history", letter: 'm');

    public ConfigAbortCommand()
        : base("abort [options] <prefix>", "Aborts the gradual rollout in progress, so that its instances go back", arguments: 1)
    {
        Add(_author, _comment);
    }

    protected override async Task RunAsync(Invocation call, ServerConnection server, EtcdSettingsStore store, CancellationToken cancellation)
    {
        if (!await store.AbortRolloutAsync(AuthorOf(call.Get(_author), server), call.Get(_comment), null, cancellation))
            throw ConfigWatchCommand.NoRollout(store);
        server.Print(new CommandOutput
        {
            Simple = output => output.WriteLine("Aborted. No setting has changed."),
            Json = json => json.Object(null, () => json.Bool("aborted", true)),
        });
    }
}

/// <summary><c>config promote PREFIX</c>.</summary>
internal sealed class ConfigPromoteCommand : ConfigCommand
{
    private readonly Flag<bool> _all = Flag.Switch("all", "also skip the later stages, and commit");

    public ConfigPromoteCommand()
        : base("promote [options] <prefix>", "Ends the bake time of the gradual rollout's current stage", arguments: 1) => Add(_all);

    protected override async Task RunAsync(Invocation call, ServerConnection server, EtcdSettingsStore store, CancellationToken cancellation)
    {
        if (!await store.PromoteRolloutAsync(call.Get(_all), null, cancellation))
        {
            throw await store.GetRolloutProgressAsync(cancellation) is null
                ? ConfigWatchCommand.NoRollout(store)
                : new EtcdConfigurationException("the instances are still validating the candidate, which cannot be skipped")
                {
                    Failure = EtcdSettingsFailure.Busy,
                };
        }

        server.Print(new CommandOutput
        {
            Simple = output => output.WriteLine("Requested. The rollout continues if this stage is healthy; \"config watch\" follows it."),
            Json = json => json.Object(null, () => json.Bool("requested", true)),
        });
    }
}
