using System.Diagnostics;
using System.Globalization;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Mutations;

namespace Etcd.Simulation.Runs;

/// <summary>The command line; see docs/internals/simulator.md.</summary>
internal static class SimulatorCommands
{
    /// <summary>Each mutation must be found within this many seeds.</summary>
    private const int MutationSeeds = 1000;

    private const string Usage = """
        --seed N [--trace] [--mutation NAME]       one run; --trace tells all that happens
                 [--first-load]                    only the requests that the oldest regression seeds were found with
        --from A --count N [--jobs J]              N runs; each failure comes with the command that repeats it
                 [--lasting]                       only those of the N seeds that have a lasting fault
        --volumes                                  with --seed or --from: only the phase with rolled-back, copied and unreadable volumes
        --bystander                                with --seed or --from: a healthy cluster beside a second deployment, instead
        --mutations [--mutation NAME]              runs the simulator against members that are wrong, until it notices
        --help-simulation                          this
        Anything else goes to xunit.
        """;

    private static readonly string[] Commands = ["--seed", "--from", "--mutations", "--help-simulation"];

    /// <summary>Whether the arguments are for the simulator rather than for xunit.</summary>
    public static bool IsFor(string[] args) => args.Any(Commands.Contains);

    public static int Run(string[] args)
    {
        string? mutation = Value(args, "--mutation");
        if (args.Contains("--help-simulation"))
        {
            Console.WriteLine(Usage);
            return 0;
        }

        bool isBystander = args.Contains("--bystander");
        Mutation? Bug() => mutation is not null ? AllMutations.ByName[mutation]() : isBystander ? new BystanderMutation() : null;
        if (Value(args, "--seed") is { } seed)
        {
            return RunOne(Number(seed), args.Contains("--trace"), Bug(), args.Contains("--first-load"), args.Contains("--volumes"));
        }

        if (args.Contains("--mutations"))
        {
            return RunMutations(mutation);
        }

        return RunRange(
            Number(Value(args, "--from") ?? "1"),
            (int)Number(Value(args, "--count") ?? "100"),
            (int)Number(Value(args, "--jobs") ?? "1"),
            args.Contains("--lasting"),
            args.Contains("--volumes"),
            Bug);
    }

    /// <summary>Searches for the first seed that finds a mutation, among the seeds that are made for its kind.</summary>
    /// <param name="mutation">Its name.</param>
    /// <param name="rule">The rule that must fail. By default, any counts.</param>
    /// <returns>What that seed found; null if there is none.</returns>
    /// <exception cref="SimulationFailure">The failure is not due to the mutation.</exception>
    public static SimulationFailure? Find(string mutation, string? rule = null)
    {
        for (ulong seed = 1; seed <= MutationSeeds; seed++)
        {
            Mutation bug = AllMutations.ByName[mutation]();
            if (bug.BreaksOnlyLiveness != Simulator.HasLastingFault(seed))
                continue;

            try
            {
                new Simulator(seed, mutation: bug).Run();
            }
            catch (SimulationFailure found) when (found.Checker != ThreadPoolChecker.Rule)
            {
                // Without this control, a bug in the product would pass for any mutation.
                new Simulator(seed, mutation: bug is BystanderMutation ? new BystanderMutation() : bug is VolumeMutation ? new VolumeMutation() : new SameOptions(bug)).Run();
                if (rule is null || found.Checker == rule)
                    return found;
            }
        }

        return null;
    }

    private static int RunOne(ulong seed, bool trace, Mutation? mutation, bool firstLoad, bool onlyVolumes)
    {
        var simulator = new Simulator(
            seed,
            trace ? Console.Out : null,
            mutation,
            firstLoad ? static options => options.WithFirstLoad : null);
        if (RunOrReport(simulator, onlyVolumes) is not { } result)
            return 1;

        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"seed {seed} hash {result.TraceHash:x16} simulated {result.Simulated.TotalSeconds:F1} s {result.Counts}"));
        Console.WriteLine(result.Options);
        return 0;
    }

    private static RunResult? RunOrReport(Simulator simulator, bool onlyVolumes)
    {
        try
        {
            return simulator.Run(onlyVolumes);
        }
        catch (SimulationFailure failure)
        {
            Console.WriteLine(failure);
            return null;
        }
    }

    private static int RunRange(ulong from, int count, int jobs, bool onlyLasting, bool onlyVolumes, Func<Mutation?> mutation)
    {
        ulong[] seeds = [.. Enumerable.Range(0, count).Select(i => from + (ulong)i).Where(s => !onlyLasting || Simulator.HasLastingFault(s))];
        count = seeds.Length;
        long began = Stopwatch.GetTimestamp();
        int failures = 0;
        TimeSpan simulated = TimeSpan.Zero;
        RunCounts sum = default;
        Lock gate = new();
        Parallel.For(0, count, new ParallelOptions { MaxDegreeOfParallelism = jobs }, i =>
        {
            if (RunOrReport(new Simulator(seeds[i], mutation: mutation()), onlyVolumes) is not { } result)
            {
                Interlocked.Increment(ref failures);
                return;
            }

            lock (gate)
            {
                simulated += result.Simulated;
                sum += result.Counts;
            }
        });
        double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        double cpu = Process.GetCurrentProcess().TotalProcessorTime.TotalSeconds;
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{count} seeds from {from}: {failures} failed; {simulated.TotalHours:F1} simulated hours; {seconds:F1} s, {count / seconds:F1} seeds per second, {cpu / count * 1000:F0} ms of CPU each; {sum}"));
        return failures == 0 ? 0 : 1;
    }

    private static int RunMutations(string? only)
    {
        int missed = 0;
        foreach (string name in only is null ? AllMutations.ByName.Keys.ToArray() : [only])
        {
            SimulationFailure? found = Find(name);
            Console.WriteLine($"{name}: {found?.Message ?? $"NOT FOUND in {MutationSeeds} seeds"}");
            missed += found is null ? 1 : 0;
        }

        return missed == 0 ? 0 : 1;
    }

    private static ulong Number(string text) => ulong.Parse(text, CultureInfo.InvariantCulture);

    private static string? Value(string[] args, string name)
    {
        int at = Array.IndexOf(args, name);
        return at >= 0 && at + 1 < args.Length ? args[at + 1] : null;
    }

    private sealed class SameOptions(Mutation bug) : Mutation
    {
        public override SwarmOptions Adjust(SwarmOptions options) => bug.Adjust(options);
    }
}
