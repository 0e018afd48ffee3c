using System.Diagnostics;
using Autofac.Extensions.DependencyInjection;
using Etcd.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>
/// Checks, rolls out and stores one change on a running instance, and judges what the store said by what clients get from a fresh one:
/// <list type="bullet">
/// <item>The facts about the changed keys fit what its clients get, and only a restarted instance has them in effect.</item>
/// <item>If the check passes, the fresh instance starts and serves its clients, except in a <see cref="BlindSpot"/>.</item>
/// <item>The same holds if the rollout commits, unless some code keeps a copy of the value, or ignores it and the rollout warns.</item>
/// </list>
/// It works below a prefix of its own, so many can run at a time.
/// </summary>
internal sealed class Oracle(LibraryCase library, Change change, HostVariant variant, OracleContext context)
{
    // Only a failing run waits this long. Many may fail together, so it is shorter than Patience.
    private static readonly TimeSpan s_settling = TimeSpan.FromSeconds(30);

    private static readonly EtcdRolloutOptions s_options = new()
    {
        Stages = [EtcdRolloutStage.Percent(100)],
        Bake = TimeSpan.Zero,
        CheckTimeout = Patience,
        Patience = Patience,
        // Several whole visits, however slow the machine is.
        CallsMin = 8,
        // A busy machine causes these.
        ExpectedEffects = ["latency", "traffic"],
    };

    private readonly EtcdSettingsStore _store = new(context.Client, $"t/{Guid.NewGuid():n}/");
    private readonly List<string> _facts = [];
    private readonly List<string> _faults = [];

    public bool HasFailed => _faults.Count > 0;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public override string ToString() =>
        string.Join("\n    ", [$"{library.Name}; {change}; {variant}", .. _faults.Select(static fault => $"FAULT: {fault}"), .. _facts]);

    /// <summary>Records its faults instead of throwing, so that one does not hide those of other runs.</summary>
    public async Task RunAsync()
    {
        long began = Stopwatch.GetTimestamp();
        if (await Record.ExceptionAsync(ChangeAndJudgeAsync) is { } exception)
            _faults.Add(exception.ToString());
        _facts.Add($"took {Stopwatch.GetElapsedTime(began).TotalSeconds:F1} s");
    }

    private async Task ChangeAndJudgeAsync()
    {
        await StoreAsync(library.Settings);
        await using var running = new Instance();
        await StartAsync(running, isFresh: false);
        await UntilAsync(async () => (await _store.GetInstancesAsync(Token)).Count == 1);
        Observation before = Note("before", await VisitAsync(running));
        Assert.True(before.IsServed, "The case does not work with its own settings.");

        EtcdRolloutProgress check = await _store.CheckAsync(await PlanAsync(change.Settings), "ann", s_options, Token);
        _facts.Add($"check: {check.Phase} {check.AbortReason}");
        EtcdSettingsPlan plan = await PlanAsync(change.Settings);
        EtcdRolloutProgress rollout = await RollOutAsync(plan, running);
        _facts.Add($"rollout: {rollout.Phase} {rollout.AbortReason}");
        bool isCommitted = rollout.Phase == EtcdRolloutPhase.Committed;
        EtcdSettingsResult stored = isCommitted ? new(rollout.Revision, plan.Changes) : await StoreAsync(change.Settings);
        await PropagateAsync(stored);

        Observation fresh = Note("fresh", await VisitFreshAsync());
        JudgeCase(before, fresh);
        JudgeCheck(check.Phase == EtcdRolloutPhase.Checked, fresh);
        Require(!isCommitted || fresh.IsServed || change.IsCopied, "The rollout committed, but a fresh instance refuses the change.");
        Require(isCommitted || !change.MustCommit, "The rollout of a live value was aborted.");
        string[] keys = [.. stored.Changes.Select(static c => c.Key)];
        await JudgeFactsAsync(keys, running, before, fresh);
        if (change.Kind == ChangeKind.Good)
            await JudgeRestartAsync(keys, running, fresh);
    }

    /// <summary>A change that is not what its case says would make the other rules hold for no reason.</summary>
    private void JudgeCase(Observation before, Observation fresh)
    {
        if (change.Kind == ChangeKind.Good)
            Require(fresh.IsServed && fresh != before, "The case is wrong: its good value is refused, or clients do not notice it.");
        if (change.Kind == ChangeKind.Refused || change.BlindSpot is not null)
            Require(!fresh.IsServed, "The case is wrong: a fresh instance accepts the change.");
    }

    private void JudgeCheck(bool hasPassed, Observation fresh)
    {
        if (change.BlindSpot is not null)
            Require(hasPassed, $"The check observes this refusal, so it is not a blind spot ({change.BlindSpot}).");
        else if (change.Kind == ChangeKind.Good)
            Require(hasPassed, "The check rejected a good value.");
        else
            Require(!hasPassed || fresh.IsServed, "The check passed, but a fresh instance refuses the change.");
    }

    private async Task JudgeFactsAsync(string[] keys, Instance running, Observation before, Observation fresh)
    {
        // Reads are reported later, and some libraries reload on a timer. But "in effect" must never be wrong, not even briefly.
        (Observation now, IReadOnlyList<EtcdKeyEffect> effects, string? fault) = (before, [], null);
        await SettlesAsync(async () =>
        {
            (now, effects) = (await VisitAsync(running), await _store.GetEffectsAsync(keys, Token));
            Require(!AreInEffect(effects) || now == fresh, "The change is reported as in effect, but the running and the fresh instance differ.");
            return (fault = FaultOf([.. effects.SelectMany(static e => e.Facts)])) is null;
        });
        Note("running", now);
        Note("facts", effects);
        Require(fault is null, fault!);

        string? FaultOf(EtcdSettingFact[] facts)
        {
            bool hasNew = facts.Any(static f => f.Kind is EtcdSettingFactKind.Rebuilt or EtcdSettingFactKind.ReadAgain);
            bool optionsHaveOld = facts.Any(static f => f is { Kind: EtcdSettingFactKind.OldValue, Detail: not null });
            return now != before && !hasNew ? "Clients notice the change, but nothing is reported to have read it."
                : change.Kind != ChangeKind.Good ? null
                : facts.Any(static f => f.Kind == EtcdSettingFactKind.Unknown) ? "There are no facts about a good change."
                : optionsHaveOld && now == fresh ? "Options are reported to have the old value, but clients get the new one."
                : change.IsLive && (now != fresh || effects.Any(static e => e.Effect != EtcdSettingEffect.Reloaded)) ? "A live value is not reloaded."
                : change.IsCopied && (now == fresh || !hasNew) ? "The case is wrong: no copy of the value outlasts a new read."
                : null;
        }
    }

    private async Task JudgeRestartAsync(string[] keys, Instance running, Observation fresh)
    {
        await running.App!.StopAsync(Token);
        await using var restarted = new Instance();
        await StartAsync(restarted, isFresh: false);
        Require(await VisitAsync(restarted) == fresh, "A restarted instance differs from a fresh one.");
        Require(await SettlesAsync(async () => AreInEffect(await _store.GetEffectsAsync(keys, Token))), "The change is not in effect after a restart.");
    }

    private static bool AreInEffect(IReadOnlyList<EtcdKeyEffect> effects) =>
        effects.All(static e => e.Facts.Any(static fact => fact.Kind == EtcdSettingFactKind.StartedWith));

    private async Task<EtcdRolloutProgress> RollOutAsync(EtcdSettingsPlan plan, Instance running)
    {
        Task<EtcdRolloutProgress> rollout = _store.RollOutAsync(plan, "ann", null, s_options, Token);
        using var ticks = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        while (!rollout.IsCompleted && await ticks.WaitForNextTickAsync(Token))
            await VisitAsync(running);
        return await rollout;
    }

    private async Task<Observation> VisitFreshAsync()
    {
        await using var fresh = new Instance();
        Exception? refusal = await Record.ExceptionAsync(() => StartAsync(fresh, isFresh: true));
        return refusal is null ? await VisitAsync(fresh) : new($"does not start: {refusal.GetBaseException().Message}", IsServed: false);
    }

    private async Task<Observation> VisitAsync(Instance instance)
    {
        var visit = new Visit(context.Http, instance.App!);
        await library.Observe(visit);
        return visit.Observation;
    }

    /// <summary>A fresh instance neither validates nor watches, so it cannot fall back, and only the library can refuse a value.</summary>
    private async Task StartAsync(Instance instance, bool isFresh)
    {
        WebApplicationBuilder builder = Backend.NewBuilder();
        if (variant.UsesAutofac)
            builder.Host.UseServiceProviderFactory(new AutofacServiceProviderFactory());
        if (isFresh)
            builder.Configuration.AddEtcd(Select);
        else
            builder.AddEtcdSource(Select);
        instance.Provider = builder.Configuration.GetEtcdProviders().Single();
        library.Configure(builder);
        instance.App = builder.Build();
        library.Map(instance.App);
        await instance.App.StartAsync(Token);

        void Select(EtcdConfigurationSource source)
        {
            (source.ConnectionString, source.LoadTimeout, source.ReloadOnChange) = (context.EtcdUrl, Patience, !isFresh);
            source.AddPrefix(_store.Prefix).ReportAs = isFresh ? null : "shop";
        }
    }

    private Task<EtcdSettingsPlan> PlanAsync(string[] settings) => _store.PlanEditAsync(
        settings.Select(static setting => setting.Split('=', 2)).ToDictionary(
            static pair => pair[0], pair => pair.ElementAtOrDefault(1)?.Replace("{backend}", context.BackendUrl, StringComparison.Ordinal)),
        Token);

    private async Task<EtcdSettingsResult> StoreAsync(string[] settings) =>
        await _store.ApplyAsync((await PlanAsync(settings)).Waive(EtcdSettingsWaivers.Check), "ann", null, Token);

    private async Task PropagateAsync(EtcdSettingsResult stored) =>
        Assert.Empty((await _store.WaitForPropagationAsync(stored, Patience, Token)).Pending);

    private static async Task<bool> SettlesAsync(Func<Task<bool>> condition)
    {
        long began = Stopwatch.GetTimestamp();
        bool holds = false;
        await UntilAsync(async () => (holds = await condition()) || Stopwatch.GetElapsedTime(began) > s_settling);
        return holds;
    }

    private void Require(bool holds, string fault)
    {
        if (!holds)
            _faults.Add(fault);
    }

    private Observation Note(string what, Observation observation)
    {
        _facts.Add($"{what}: {observation}");
        return observation;
    }

    private void Note(string what, IReadOnlyList<EtcdKeyEffect> effects) =>
        _facts.Add($"{what}: {string.Join(" | ", effects.Select(static e => e.Description))}");

    /// <summary>Owns whatever a start has created, even if it then fails.</summary>
    private sealed class Instance : IAsyncDisposable
    {
        public EtcdConfigurationProvider? Provider { get; set; }

        public WebApplication? App { get; set; }

        public async ValueTask DisposeAsync()
        {
            if (App is not null)
                await App.DisposeAsync();
            if (Provider is not null)
                await Provider.DisposeAsync();
        }
    }
}

/// <summary>What concurrent runs share.</summary>
internal sealed record OracleContext(IEtcdClient Client, string EtcdUrl, HttpClient Http, string BackendUrl);
