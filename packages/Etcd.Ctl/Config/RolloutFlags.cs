using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;

namespace Etcd.Ctl.Config;

/// <summary>The flags that make a change gradual.</summary>
internal sealed class RolloutFlags
{
    public Flag<bool> Check { get; } = Flag.Switch("check", "only ask the running instances whether they accept the change");

    public Flag<string> Stages { get; } = Flag.Text("stages", "roll out gradually, to this many instances of each service in turn, such as 1,25%,100%");

    public Flag<TimeSpan> Bake { get; } = Flag.Duration("bake", "with --stages: how long each stage is observed", new EtcdRolloutOptions().Bake);

    /// <returns>Null for an immediate change.</returns>
    /// <exception cref="CommandFailedException">The flags are invalid.</exception>
    public EtcdRolloutOptions? Read(Invocation call)
    {
        if (call.Has(Bake) && !call.Has(Stages))
            throw new CommandFailedException(ExitCodes.BadArguments, "--bake needs --stages, such as --stages 1,25%,100%");
        if (call.Get(Bake) < TimeSpan.Zero || call.Get(Bake) > TimeSpan.FromDays(7))
            throw new CommandFailedException(ExitCodes.BadArguments, "--bake must be between 0s and 168h");

        try
        {
            return call.Has(Stages) ? new() { Stages = EtcdRolloutStage.ParseList(call.Get(Stages)), Bake = call.Get(Bake) } : call.Get(Check) ? new() : null;
        }
        catch (FormatException e)
        {
            throw new CommandFailedException(ExitCodes.BadArguments, $"--stages: {e.Message}", e);
        }
    }
}
