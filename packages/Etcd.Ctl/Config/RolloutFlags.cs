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

    public Flag<long> MinCalls { get; } = Flag.Number("min-calls", "with --stages: go back unless the canaries of each service have this many calls in each stage");

    public Flag<IReadOnlyList<string>> Expect { get; } =
        Flag.Texts("expect", "with --stages: accept these intended effects: errors, 4xx, 3xx, latency, traffic, outgoing, connections, work, or a signal's name");

    public Flag<bool> RequireTried { get; } = Flag.Switch("require-tried", "with --stages: go back if no stage could try a key, such as one that is read only at startup");

    /// <returns>Null for an immediate change.</returns>
    /// <exception cref="CommandFailedException">The flags are invalid.</exception>
    public EtcdRolloutOptions? Read(Invocation call)
    {
        string? staged = call.Has(Bake) ? Bake.Name : call.Has(MinCalls) ? MinCalls.Name : call.Has(Expect) ? Expect.Name : call.Has(RequireTried) ? RequireTried.Name : null;
        if (staged is not null && !call.Has(Stages))
            throw new CommandFailedException(ExitCodes.BadArguments, $"{staged} needs --stages, such as --stages 1,25%,100%");
        if (call.Get(MinCalls) is < 0 or > int.MaxValue)
            throw new CommandFailedException(ExitCodes.BadArguments, $"--min-calls must be between 0 and {int.MaxValue}");
        if (call.Get(Bake) < TimeSpan.Zero || call.Get(Bake) > TimeSpan.FromDays(7))
            throw new CommandFailedException(ExitCodes.BadArguments, "--bake must be between 0s and 168h");

        if (!call.Has(Stages))
            return call.Get(Check) ? new() : null;

        try
        {
            return new()
            {
                Stages = EtcdRolloutStage.ParseList(call.Get(Stages)),
                Bake = call.Get(Bake),
                CallsMin = (int)call.Get(MinCalls),
                ExpectedEffects = call.Get(Expect),
                RequiresAllKeysTried = call.Get(RequireTried),
            };
        }
        catch (FormatException e)
        {
            throw new CommandFailedException(ExitCodes.BadArguments, $"--stages: {e.Message}", e);
        }
    }
}
