using System.Diagnostics;
using Autofac.Extensions.DependencyInjection;
using Etcd.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>
/// Checks, rolls out and stores one change on a running instance, and judges what the store said by what clients get from a fresh one:
/// <list type="bullet">
/// <item>If all changed keys are in effect, both instances give the same responses.</item>
/// <item>If the rollout commits, the fresh instance starts and serves its clients.</item>
/// <item>The same holds if the check passes, except in a <see cref="BlindSpot"/>.</item>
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
        RequiresAllKeysTried = true,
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
        Require(!isCommitted || fresh.IsServed, "The rollout committed, but a fresh instance refuses the change.");
        Require(isCommitted || !change.IsLive, "The rollout of a live value was aborted.");
        await JudgeEffectsAsync([.. stored.Changes.Select(static c => c.Key)], running, fresh);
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

    private async Task JudgeEffectsAsync(string[] keys, Instance running, Observation fresh)
    {
        // What "import --wait" prints counts too, even if a later report takes it back.
        bool isInEffect = AreInEffect(Note("effects when stored", await _store.GetEffectsAsync(keys, Token)));
        Observation now = await VisitAsync(running);
        if (change.IsLive)
        {
            isInEffect |= await SettlesAsync(async () => AreInEffect(await _store.GetEffectsAsync(keys, Token)));
            Require(isInEffect, "A live value is not in effect.");
        }

        if (!isInEffect)
        {
            // Reads are reported later. The report of another revision is the first that certainly includes them.
            await PropagateAsync(await StoreAsync(["Unrelated=1"]));
            isInEffect = AreInEffect(Note("effects after a visit", await _store.GetEffectsAsync(keys, Token)));
        }

        bool isTrue = !isInEffect || await SettlesAsync(async () => (now = await VisitAsync(running)) == fresh);
        Note("running", now);
        Require(isTrue, "The change is reported as in effect, but the running and the fresh instance differ.");

        static bool AreInEffect(IReadOnlyList<EtcdKeyEffect> effects) =>
            effects.Count > 0 && effects.All(static e => e.Effect == EtcdSettingEffect.InEffect);
    }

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
        builder.Configuration.AddEtcd(source =>
        {
            (source.ConnectionString, source.LoadTimeout, source.ReloadOnChange) = (context.EtcdUrl, Patience, !isFresh);
            source.ReportAs = isFresh ? null : "shop";
            source.AddPrefix(_store.Prefix);
        });
        instance.Provider = builder.Configuration.GetEtcdProviders().Single();
        if (variant.Validates && !isFresh)
            builder.Services.ValidateEtcdConfiguration();
        library.Configure(builder);
        instance.App = builder.Build();
        library.Map(instance.App);
        await instance.App.StartAsync(Token);
    }

    private Task<EtcdSettingsPlan> PlanAsync(string[] settings) => _store.PlanEditAsync(
        settings.Select(static setting => setting.Split('=', 2)).ToDictionary(
            static pair => pair[0], pair => pair.ElementAtOrDefault(1)?.Replace("{backend}", context.BackendUrl, StringComparison.Ordinal)),
        Token);

    private async Task<EtcdSettingsResult> StoreAsync(string[] settings) => await _store.ApplyAsync(await PlanAsync(settings), "ann", null, Token);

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

    private IReadOnlyList<EtcdKeyEffect> Note(string what, IReadOnlyList<EtcdKeyEffect> effects)
    {
        _facts.Add($"{what}: {string.Join("; ", effects.Select(static e => e.Description))}");
        return effects;
    }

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
