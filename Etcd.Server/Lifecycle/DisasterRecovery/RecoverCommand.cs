using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Peers;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>
/// <c>recover</c>: compares the members and the archive, and orders one member to continue from the newest data (docs/recover.md). That order
/// is its only change, so it may be interrupted at any time.
/// </summary>
internal sealed class RecoverCommand(RecoverOptions own, LifecycleDependencies dependencies, TextWriter output)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(1);

    private readonly TimeProvider _clock = dependencies.Clock;

    /// <summary>Returns the exit code.</summary>
    public static async Task<int> RunAsync(IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment)
    {
        if (arguments.Any(static a => a is "--help" or "-help" or "-h" or "--h"))
        {
            await Console.Out.WriteAsync(RecoverOptions.Help());
            return 0;
        }

        try
        {
            (RecoverOptions own, ServerOptions member) = RecoverOptions.Parse(arguments, environment);
            using var calls = new ReportCalls(member);
            return await new RecoverCommand(own, calls.DependenciesWith(NullLogger.Instance), Console.Out).RunAsync() ? 0 : 1;
        }
        catch (Exception e) when (e is FlagException or IOException or UnauthorizedAccessException
            or System.Security.Cryptography.CryptographicException)
        {
            await Console.Error.WriteLineAsync("Error: " + e.Message);
            return (e as FlagException)?.ExitCode ?? 1;
        }
    }

    /// <summary>Runs the recovery. Returns false if it has only shown its plan.</summary>
    /// <exception cref="RecoveryException">The recovery was refused or has failed.</exception>
    public async Task<bool> RunAsync()
    {
        ProbeResult[] members = await SurveyAsync();
        await output.WriteAsync(RecoveryText.Members(members));
        RecoveryPlan.RequireLost(members, own.Gone);
        (ArchiveEnd? archive, bool isRead) = await ReadArchiveAsync(RecoveryPlan.Survivors(members));
        var plan = RecoveryPlan.Of(members, archive, own, RecoveryOrder.NewMember(dependencies));
        if (!isRead)
            plan = plan with { Losses = [.. plan.Losses, "any writes that only the archive has"] };

        await output.WriteAsync(RecoveryText.Plan(plan, members, isOnlyHistory: archive?.HasRivals != true));
        RecoveryPlan.RequireNamed(members, own.Gone);
        if (!own.IsConfirmed)
        {
            await output.WriteLineAsync("Nothing was changed. To recover, add --yes.");
            return false;
        }

        try
        {
            string? refusal = await dependencies.WithTimeoutAsync(
                ProbeResult.RecoveryTimeout, limit => dependencies.Reports.OrderAsync(plan.First.Urls[0], plan.Order, limit), CancellationToken.None);
            if (refusal is not null)
                throw new RecoveryException($"{plan.First.Name} has refused: {refusal}");
        }
        catch (Exception e) when (e is PeerCallException or OperationCanceledException)
        {
            // The member closes its port as it stops. Its later reports show whether it received the order.
        }

        await output.WriteLineAsync($"Recovering at {plan.First.Name}. This continues if the command is interrupted.");
        MemberReport recovered = await WaitForFirstAsync(plan);
        await output.WriteLineAsync($"Recovered. The cluster continues at revision {recovered.Revision}.");
        await WaitForOthersAsync(plan, members);
        return true;
    }

    private async Task<ProbeResult[]> SurveyAsync()
    {
        long began = _clock.GetTimestamp();
        while (true)
        {
            ProbeResult[] members = await ProbeResult.ProbeAllAsync(dependencies, CancellationToken.None);
            if (members.All(static s => s.Report?.Condition != MemberState.Starting) || _clock.GetElapsedTime(began) > WaitTimeout)
                return members;

            await Task.Delay(Pause, _clock);
        }
    }

    private async Task<(ArchiveEnd? End, bool IsRead)> ReadArchiveAsync(ProbeResult[] survivors)
    {
        try
        {
            bool hasArchive = dependencies.Options.Archive.Name.Length > 0;
            return (hasArchive ? await new ArchiveInspection(own, dependencies, output).FindEndAsync(survivors) : null, true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException && e is not RecoveryException)
        {
            if (!own.ExcludesArchive)
            {
                throw new RecoveryException(
                    $"the archive cannot be read: {e.Message}. It may have the newest data. To recover without it, add --without-archive", e);
            }

            await output.WriteLineAsync($"The archive cannot be read, so the cluster will begin another history there: {e.Message}");
            return (null, false);
        }
    }

    /// <summary>
    /// Waits for as long as the member reports that it is working, since the duration depends on the size of the data.
    /// </summary>
    private async Task<MemberReport> WaitForFirstAsync(RecoveryPlan plan)
    {
        for (long seen = _clock.GetTimestamp(); _clock.GetElapsedTime(seen) < WaitTimeout; await Task.Delay(Pause, _clock))
        {
            switch ((await plan.First.ProbeAsync(dependencies, forRecovery: true, CancellationToken.None)).Report)
            {
                case null:
                    continue;
                case { HasQuorum: true, AwaitsArchive: false } report when report.Member == plan.Order.Member:
                    return report;
                case { Condition: MemberState.RolledBack or MemberState.Diverged } report when report.Member == plan.Order.Member:
                    throw new RecoveryException(
                        $"{plan.First.Name} has recovered, but waits, because another history has gone on meanwhile. See its log");
                case { HasQuorum: true } report when report.Member != plan.Order.Member:
                    throw new RecoveryException($"{plan.First.Name} has a quorum again, "
                        + "through another recovery or because members have returned. This command has changed nothing");
                case { Failure: { } failure }:
                    throw new RecoveryException($"the recovery has failed at {plan.First.Name}, and has changed nothing: {failure}");
                case { Condition: not (MemberState.Recovering or MemberState.Starting) } report when report.Member == plan.First.Report!.Member:
                    throw new RecoveryException($"the recovery was interrupted at {plan.First.Name}, and has changed nothing. Run it again");
                default:
                    seen = _clock.GetTimestamp();
                    continue;
            }
        }

        throw new RecoveryException($"{plan.First.Name} no longer responds. See its log, and run this command again when it is back");
    }

    private async Task WaitForOthersAsync(RecoveryPlan plan, ProbeResult[] members)
    {
        string[] missing = [.. members
            .Where(s => s != plan.First && s.Report is not null)
            .Select(static s => s.Name)];
        for (long began = _clock.GetTimestamp(); missing.Length > 0 && _clock.GetElapsedTime(began) < WaitTimeout; await Task.Delay(Pause, _clock))
        {
            IReadOnlyList<ReportedMember> now =
                (await plan.First.ProbeAsync(dependencies, forRecovery: true, CancellationToken.None)).Report?.Members ?? [];
            string[] joined = [.. missing.Where(name => now.Any(m => m.Name == name && !m.IsLearner))];
            foreach (string name in joined)
                await output.WriteLineAsync($"{name} has joined.");

            missing = [.. missing.Except(joined)];
        }

        if (missing.Length > 0)
        {
            await output.WriteLineAsync(
                $"Still joining: {string.Join(", ", missing)}. Follow them with \"etcdctl member list\", and see their logs.");
        }
    }
}
