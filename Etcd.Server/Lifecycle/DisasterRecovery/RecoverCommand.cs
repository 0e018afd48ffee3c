using Etcd.Server.Archive;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Peers;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>
/// <c>recover</c>: compares the members and the archive, and orders one member to continue from the newest data (docs/recovery.md). That order
/// is its only change, so it may be interrupted at any time.
/// </summary>
internal sealed class RecoverCommand(RecoverOptions own, LifecycleParts parts, TextWriter output)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly TimeProvider _clock = parts.Clock;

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
            return await new RecoverCommand(own, calls.PartsWith(NullLogger.Instance), Console.Out).RunAsync() ? 0 : 1;
        }
        catch (Exception e) when (e is FlagException or IOException or UnauthorizedAccessException or System.Security.Cryptography.CryptographicException)
        {
            await Console.Error.WriteLineAsync("Error: " + e.Message);
            return (e as FlagException)?.ExitCode ?? 1;
        }
    }

    /// <summary>Returns false if it has only shown its plan.</summary>
    /// <exception cref="RecoveryException">It has refused or failed.</exception>
    public async Task<bool> RunAsync()
    {
        Sighting[] members = await SurveyAsync();
        await output.WriteAsync(RecoveryText.Members(members));
        RecoveryPlan.RequireLost(members, own.Gone);
        ArchiveEnd? archive = own.WithoutArchive || parts.Options.Archive.Name.Length == 0 ? null : await FindArchiveEndAsync(members);
        var plan = RecoveryPlan.Of(members, archive, own.To, RecoveryOrder.NewMember(parts));
        if (own.WithoutArchive && parts.Options.Archive.Name.Length > 0)
            plan = plan with { Order = await StayAboveArchiveAsync(plan.Order) };

        await output.WriteAsync(RecoveryText.Plan(plan, members));
        RecoveryPlan.RequireNamed(members, own.Gone);
        if (!own.IsConfirmed)
        {
            await output.WriteLineAsync("Nothing was changed. To recover, add --yes.");
            return false;
        }

        try
        {
            if (await parts.WithinAsync(Sighting.RecoveryTimeout, limit => parts.Reports.OrderAsync(plan.First.Urls[0], plan.Order, limit), CancellationToken.None) is { } refusal)
                throw new RecoveryException($"{plan.First.Name} has refused: {refusal}");
        }
        catch (Exception e) when (e is PeerCallException or OperationCanceledException)
        {
            // The member closes its port as it stops. Its reports tell whether it has the order.
        }

        await output.WriteLineAsync($"Recovering at {plan.First.Name}. This continues if the command is interrupted.");
        MemberReport recovered = await WaitForFirstAsync(plan);
        await output.WriteLineAsync($"Recovered. The cluster continues at revision {recovered.Revision}.");
        await WaitForOthersAsync(plan, members);
        return true;
    }

    private async Task<Sighting[]> SurveyAsync()
    {
        long began = _clock.GetTimestamp();
        while (true)
        {
            Sighting[] members = await Sighting.OfAllAsync(parts, CancellationToken.None);
            if (members.All(static s => s.Report?.Condition != MemberState.Starting) || _clock.GetElapsedTime(began) > Patience)
                return members;

            await Task.Delay(Pause, _clock);
        }
    }

    /// <summary>Clients may have seen the archive's revisions and terms, even if its data is not wanted.</summary>
    private async Task<RecoveryOrder> StayAboveArchiveAsync(RecoveryOrder order)
    {
        try
        {
            using var archive = new ClusterArchive(parts, CancellationToken.None);
            Lineage[] ours = archive.Own(archive.Lineages(), order.Cluster, order.Lineage);
            return ClusterArchive.Above(ours, order) with { Term = ours.Select(l => archive.EndOf(l, l.Current).Term.Value).Append(order.Term).Max() };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            await output.WriteLineAsync($"The archive cannot be read, so the cluster will begin another history there: {e.Message}");
            // The lineage may have gone further, through a recovery that these members know nothing of.
            return order with { Lineage = null };
        }
    }

    /// <summary>Finds the cluster's lineage, and waits to see that nobody writes it. Null if the archive has none.</summary>
    private async Task<ArchiveEnd?> FindArchiveEndAsync(Sighting[] members)
    {
        try
        {
            using var archive = new ClusterArchive(parts, CancellationToken.None);
            MemberReport[] survivors = [.. RecoveryPlan.Survivors(members).Select(static s => s.Report!)];
            string? known = survivors.Select(static r => r.Lineage).FirstOrDefault(static lineage => lineage is not null);
            IReadOnlyList<Lineage> begun = archive.BegunLineages();
            Lineage[] all = [.. begun.Where(static l => l.WasRestorable)];
            (Lineage Lineage, Timeline Timeline)? named = Named(all);
            Lineage[] ours = Ours(all);
            if (Choose(ours, named, survivors.Length > 0, known) is not var (lineage, timeline))
            {
                await output.WriteLineAsync("The archive has nothing of this cluster.");
                return null;
            }

            string activity = archive.ActivityOf(Ours(begun));
            TimeSpan quiet = ClusterArchive.QuietTime(parts.Options);
            await output.WriteLineAsync($"The archive has {ClusterArchive.Describe(timeline)}, log index {timeline.LastIndex}.");
            if (ClusterArchive.DescribeUnrestorable(lineage) is { } unrestorable)
                await output.WriteLineAsync($"Warning: {unrestorable}.");

            if (ours.Length > 1)
                await output.WriteLineAsync("It also has other histories of this cluster. Until they expire or you delete them, --auto-restore waits for a choice.");

            await output.WriteLineAsync($"Watching it for {quiet.TotalSeconds:F0} s, to see that nobody is writing it.");
            await Task.Delay(quiet, _clock);
            return archive.ActivityOf(Ours(archive.BegunLineages())) == activity
                ? archive.EndOf(lineage, timeline) with { Others = [.. ours.Where(l => l.Id != lineage.Id)] }
                : throw new RecoveryException("a cluster is still writing to the archive: the silent members, or a copy. Stop it, or repair the network");

            Lineage[] Ours(IReadOnlyList<Lineage> lineages) =>
                archive.Own(lineages, survivors.FirstOrDefault()?.Cluster ?? named?.Lineage.Id.ClusterId ?? 0, known);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException && e is not RecoveryException)
        {
            throw new RecoveryException($"the archive cannot be read: {e.Message}. It may have the newest data. To recover without it, add --without-archive", e);
        }
    }

    /// <param name="ours">The cluster's lineages.</param>
    /// <param name="named">What --timeline names.</param>
    /// <param name="hasSurvivor">Whether a member has data.</param>
    /// <param name="known">The lineage that the survivors remember; null for none.</param>
    private (Lineage, Timeline)? Choose(Lineage[] ours, (Lineage Lineage, Timeline Timeline)? named, bool hasSurvivor, string? known)
    {
        Lineage? theirs = ours.FirstOrDefault(l => l.Id.ToString() == known);
        if (known is not null && theirs is null)
            throw new IOException($"{parts.Options.Archive.Name} lacks the lineage {known}, which the members have written");

        if (named is var (lineage, timeline))
        {
            // Log positions compare only within a lineage.
            return !hasSurvivor || (theirs is null ? ours.Contains(lineage) : theirs.Id == lineage.Id) ? named : throw new RecoveryException(
                $"timeline {timeline.Name} is not of the history that the members have. To restore it, delete their volumes first");
        }

        // A history that ended before the survivors' began was given up long ago.
        Lineage[] choices = [.. ours.Where(l => theirs is null || l.Id == theirs.Id || l.Current.LastSecond >= theirs.Id.Began.ToUnixTimeSeconds())];
        return choices switch
        {
            [] => null,
            [var only] => (only, only.Current),
            _ => throw new RecoveryException("the archive has several histories of this cluster. Choose one:" + string.Concat(choices.Select(
                l => $"\n  {ClusterArchive.Describe(l.Current)}{(l.Id == theirs?.Id ? ", which the members have" : "")}"))),
        };
    }

    private (Lineage, Timeline)? Named(Lineage[] all) => own.Timeline.Length == 0 ? null
        : all.SelectMany(static l => l.Timelines, static (l, t) => (l, t)).Where(p => p.t.Name.ToString() == own.Timeline).ToArray() is [var found] ? found
        : throw new RecoveryException($"the archive has no timeline \"{own.Timeline}\"");

    /// <summary>Waits as long as the member is at work: that depends on the size of the data.</summary>
    private async Task<MemberReport> WaitForFirstAsync(RecoveryPlan plan)
    {
        for (long seen = _clock.GetTimestamp(); _clock.GetElapsedTime(seen) < Patience; await Task.Delay(Pause, _clock))
        {
            switch ((await plan.First.AskAsync(parts, forRecovery: true, CancellationToken.None)).Report)
            {
                case null:
                    continue;
                case { HasQuorum: true } report when report.Member == plan.Order.Member:
                    return report;
                case { HasQuorum: true }:
                    throw new RecoveryException($"{plan.First.Name} has a quorum again, through another recovery or because members have returned. This command has changed nothing");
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

    private async Task WaitForOthersAsync(RecoveryPlan plan, Sighting[] members)
    {
        string[] missing = [.. members
            .Where(s => s != plan.First && s.Report?.Condition is not (null or MemberState.Removed or MemberState.Diverged))
            .Select(static s => s.Name)];
        for (long began = _clock.GetTimestamp(); missing.Length > 0 && _clock.GetElapsedTime(began) < Patience; await Task.Delay(Pause, _clock))
        {
            IReadOnlyList<ReportedMember> now = (await plan.First.AskAsync(parts, forRecovery: true, CancellationToken.None)).Report?.Members ?? [];
            string[] joined = [.. missing.Where(name => now.Any(m => m.Name == name && !m.IsLearner))];
            foreach (string name in joined)
                await output.WriteLineAsync($"{name} has joined.");

            missing = [.. missing.Except(joined)];
        }

        if (missing.Length > 0)
            await output.WriteLineAsync($"Still joining: {string.Join(", ", missing)}. Follow them with \"etcdctl member list\", and see their logs.");
    }
}
