using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Config;

/// <summary>The flags that make a change gradual.</summary>
internal sealed class RolloutFlags
{
    private static readonly TimeSpan DurationMax = TimeSpan.FromDays(7);

    public Flag<bool> Check { get; } = Flag.Switch("check", "only ask the running instances whether they accept the change");

    public Flag<string> Stages { get; } =
        Flag.Text("stages", "roll out gradually, to this many instances of each service in turn, such as 1,25%,100%");

    public Flag<string> RestartWith { get; } =
        Flag.Text(
            "restart-with", "roll out to the instances that this program starts, such as \"kubectl rollout restart deployment/orders\", or apphost");

    public Flag<TimeSpan> RestartTimeout { get; } =
        Flag.Duration(
            "restart-timeout", "with --restart-with: how long to wait for the next instance to be replaced", new EtcdRolloutOptions().RestartTimeout);

    public Flag<TimeSpan> Bake { get; } = Flag.Duration("bake", "in a rollout: how long each stage is observed", new EtcdRolloutOptions().Bake);

    public Flag<long> MinCalls { get; } =
        Flag.Number("min-calls", "in a rollout: go back unless the canaries of each service have this many calls in each stage");

    public Flag<IReadOnlyList<string>> Expect { get; } =
        Flag.Texts(
            "expect",
            "in a rollout: accept these intended effects: errors, 4xx, 3xx, latency, traffic, outgoing, connections, work, or a signal's name");

    public Flag<bool> AllowUntried { get; } =
        Flag.Switch("allow-untried", "in a rollout: commit although no canary has tried a key, or a service got no calls");

    public IEnumerable<IFlag> All => [Check, Stages, RestartWith, RestartTimeout, Bake, MinCalls, Expect, AllowUntried];

    /// <returns>Null for an immediate change.</returns>
    /// <exception cref="CommandFailedException">The flags are invalid.</exception>
    public EtcdRolloutOptions? Read(Invocation call)
    {
        if (FindFault(call) is { } fault)
            throw Refusals.BadArguments(fault);
        if (!call.Has(Stages) && !call.Has(RestartWith))
            return call.Get(Check) ? new() : null;

        var options = new EtcdRolloutOptions
        {
            Bake = call.Get(Bake),
            CallsMin = (int)call.Get(MinCalls),
            ExpectedEffects = call.Get(Expect),
            AllowsUntried = call.Get(AllowUntried),
            RestartTimeout = call.Get(RestartTimeout),
        };
        if (call.Has(RestartWith))
            return options with { Restart = RestartProgram.Parse(call.Get(RestartWith), call.Get(GlobalFlags.Of(call).WriteOut) == "json").RunAsync };

        try
        {
            return options with { Stages = EtcdRolloutStage.ParseList(call.Get(Stages)) };
        }
        catch (FormatException e)
        {
            throw new CommandFailedException(ExitCodes.BadArguments, $"--stages: {e.Message}", e);
        }
    }

    private string? FindFault(Invocation call)
    {
        string? dependent = new IFlag[] { Bake, MinCalls, Expect, AllowUntried }.FirstOrDefault(call.Has)?.LongName;
        if (dependent is not null && !call.Has(Stages) && !call.Has(RestartWith))
            return $"--{dependent} needs --stages, such as --stages 1,25%,100%, or --restart-with";
        if (call.Has(Stages) && call.Has(RestartWith))
            return "--restart-with has no --stages: the platform decides how many instances it replaces at a time";
        if (call.Has(RestartTimeout) && !call.Has(RestartWith))
            return "--restart-timeout needs --restart-with";
        if (call.Get(RestartTimeout) <= TimeSpan.Zero || call.Get(RestartTimeout) > DurationMax)
            return "--restart-timeout must be above 0s, and at most 168h";
        if (call.Get(MinCalls) is < 0 or > int.MaxValue)
            return $"--min-calls must be between 0 and {int.MaxValue}";
        return call.Get(Bake) < TimeSpan.Zero || call.Get(Bake) > DurationMax ? "--bake must be between 0s and 168h" : null;
    }
}
