using Etcd.Browser.Settings;
using Etcd.Browser.Settings.Flags;
using Etcd.Browser.Tests.Settings;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.TestKit.Processes;

namespace Etcd.Browser.Tests.Writes;

/// <summary>
/// Goal: of two overlapping edits on the Settings page, the second conflicts, or the result equals doing them in turn. Method: every pair
/// of the page's operations runs on every form of a flag or a setting, once in turn and once for each way of overlapping.
/// </summary>
public sealed class TwoSettingsWritersTests(FlagEditorTests.Member member) : IClassFixture<FlagEditorTests.Member>
{
    private const string Beta = "FeatureManagement/Beta", Entry = "feature_management/feature_flags/0";
    private const string Json = """{"EnabledFor":[{"Name":"Percentage","Parameters":{"Value":20}}]}""";

    // The last key of each form is the one that the table of settings edits.
    private static readonly Dictionary<string, string[]> Forms = new()
    {
        ["on at 20%"] = [$"{Beta}/EnabledFor/0/Name=Percentage", $"{Beta}/EnabledFor/0/Parameters/Value=20"],
        ["off at 20%"] =
            [$"{Beta}/EnabledFor=false", $"{Beta}/conditions/client_filters/0/Name=Percentage", $"{Beta}/conditions/client_filters/0/Parameters/Value=20"],
        ["switch"] = [$"{Beta}=true"],
        ["listed"] = [$"{Entry}/id=Beta", $"{Entry}/enabled=true"],
        ["mounted"] = ["Beta/EnabledFor/0/Name=Percentage", "Beta/EnabledFor/0/Parameters/Value=20"],
        ["JSON"] = [$"{Beta}={Json}"],
        ["document"] = [$$"""FeatureManagement.json={"Other":true,"Beta":{{Json}} }"""],
        ["setting"] = ["Shop/Open=true"],
    };

    // Each returns null if the page does not offer it.
    private static readonly Dictionary<string, Func<Tab, Task<Draft?>>> Operations = new()
    {
        ["turn on"] = static tab => tab.EditFlagAsync(static draft => draft.Flag.IsOn = true),
        ["turn off"] = static tab => tab.EditFlagAsync(static draft => draft.Flag.IsOn = false),
        ["delete flag"] = static tab => tab.EditFlagAsync(static draft => draft.IsDeleted = true, static flag => !flag.IsInDocument),
        ["set 5%"] = static tab => tab.EditFlagAsync(static draft =>
            (draft.Flag.Filters.FirstOrDefault(static f => f.Kind == FilterKind.Percentage) ?? draft.Flag.Add(FilterKind.Percentage)).Percentage = 5),
        ["add window"] = static tab => tab.EditFlagAsync(static draft => draft.Flag.Add(FilterKind.TimeWindow).Start = new DateTime(2020, 1, 1)),
        ["remove filters"] = static tab => tab.EditFlagAsync(static draft => draft.Flag.Filters.ToList().ForEach(draft.Flag.Remove)),
        ["add flag"] = static tab => Task.FromResult<Draft?>(new FlagDraft(tab.Layer, tab.Batch) { Name = "New" }),
        ["add listed flag"] = static tab => Task.FromResult<Draft?>(new FlagDraft(tab.Layer, tab.Batch) { Name = "New", IsListed = true }),
        ["edit setting"] = static tab => tab.EditSettingAsync(static (_, text) => text.Replace("20", "30").Replace("true", "false")),
        ["flip setting"] = static tab => tab.EditSettingAsync(FlagSwitch.Flip, static setting => FlagSwitch.StateOf(setting) == true),
        ["delete setting"] = static tab => tab.EditSettingAsync(static (_, _) => null, static setting => !SettingDraft.IsInDocument(setting)),
        ["add setting"] = static tab => Task.FromResult<Draft?>(new SettingDraft(tab.Layer) { Name = tab.Key + "2", Text = "1" }),
        ["revert"] = static tab => Task.FromResult<Draft?>(new RevertDraft(tab.Layer, tab.Created)),
    };

    private enum Overlap
    {
        None,
        DiffIsOpen,
        EditorIsOpen,
        WaitsInBatch,
        BatchDiffIsOpen,
        SameBatch,
    }

    public static TheoryData<string> FormNames => [.. Forms.Keys];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(FormNames))]
    [Trait("Category", "CI")]
    public Task The_second_edit_conflicts_or_equals_doing_them_in_turn(string form) => RunPairsAsync(member.Client, form);

    [Fact]
    [Needs("etcd")]
    [Trait("Category", "Slow")]
    public async Task The_same_holds_with_etcd()
    {
        await using var etcd = ServerProcess.Create(ServerProgram.Real, "--unsafe-no-fsync");
        await etcd.StartAsync(Cancel);
        await using var client = new EtcdClient(etcd.ClientUrl);

        await RunPairsAsync(client, "on at 20%");
    }

    [Theory]
    [InlineData("off at 20%")]
    [InlineData("listed")]
    [InlineData("JSON")]
    public async Task Batched_edits_of_one_flag_add_up(string form)
    {
        string? batched = await RunAsync(member.Client, form, "set 5%", "turn on", Overlap.SameBatch);

        Assert.Contains("5", batched, StringComparison.Ordinal);
        Assert.Equal(await RunAsync(member.Client, form, "set 5%", "turn on", Overlap.None), batched);
    }

    [Fact]
    public async Task Edits_of_different_subjects_do_not_conflict()
    {
        foreach (Overlap overlap in Enum.GetValues<Overlap>())
            Assert.Contains("New=false", await RunAsync(member.Client, "on at 20%", "add flag", "turn off", overlap), StringComparison.Ordinal);
    }

    private static async Task RunPairsAsync(EtcdClient client, string form)
    {
        Tab tab = await Tab.CreateAsync(client, Forms[form]);
        string[] offered = await Operations.Keys.ToAsyncEnumerable().Where(async (name, _) => await Operations[name](tab) is not null).ToArrayAsync(Cancel);
        List<string> faults = [];
        foreach ((string first, string second) in offered.SelectMany(_ => offered, static (first, second) => (first, second)))
        {
            Overlap[] overlaps = Enum.GetValues<Overlap>();
            string?[] results = await Task.WhenAll(overlaps.Select(overlap => RunAsync(client, form, first, second, overlap)));
            faults.AddRange(
                from run in overlaps.Zip(results)
                where run.Second is not null && run.Second != results[0]
                select $"{first}, then {second} ({run.First}): {run.Second} instead of {results[0]}");
        }

        Assert.True(faults.Count == 0, $"{faults.Count} pairs:\n{string.Join('\n', faults)}");
    }

    /// <returns>The layer's keys afterwards; null if the second writer was told of a conflict, or the page does not offer this overlap.</returns>
    private static async Task<string?> RunAsync(EtcdClient client, string form, string first, string second, Overlap overlap)
    {
        Tab a = await Tab.CreateAsync(client, Forms[form]), b = overlap == Overlap.SameBatch ? a : a with { Batch = new() };
        bool isBatched = overlap is Overlap.WaitsInBatch or Overlap.BatchDiffIsOpen or Overlap.SameBatch;
        if ((isBatched && second == "revert") || (overlap == Overlap.SameBatch && first == "revert"))
            return null;

        Draft earlier = (await Operations[first](a))!;
        if (overlap == Overlap.None)
        {
            await a.SaveAsync(earlier);
            // An operation that is no longer offered, or is refused, leaves the first result.
            await TryAsync(async () => await Operations[second](b) is { } next && await b.SaveAsync(next, mayOverwrite: true));
            return await a.ReadAsync();
        }

        if (overlap == Overlap.SameBatch)
            await a.AddToBatchAsync(earlier);

        Draft? later = null;
        EtcdSettingsPlan? shown = null;
        bool isOpen = await TryAsync(async () =>
        {
            later = (await Operations[second](b))!;
            if (isBatched ? !await b.AddToBatchAsync(later) : (await later.PlanAsync(client, Cancel)).Changes.Count == 0)
                return false;

            later = isBatched ? b.Batch : later;
            shown = overlap is Overlap.DiffIsOpen or Overlap.BatchDiffIsOpen ? await later.PlanAsync(client, Cancel) : null;
            return true;
        });
        if (overlap != Overlap.SameBatch)
            await a.SaveAsync(earlier);

        return isOpen && await TryAsync(() => b.SaveAsync(later!, shown)) ? await a.ReadAsync() : null;
    }

    private static async Task<bool> TryAsync(Func<Task<bool>> step)
    {
        try
        {
            return await step();
        }
        catch (Exception e) when (e is EtcdSettingsConflictException or EtcdConfigurationException)
        {
            return false;
        }
    }

    /// <summary>What an open Settings page does, without its markup.</summary>
    private sealed record Tab(EtcdClient Client, string Layer, string Key, long Created)
    {
        public BatchDraft Batch { get; init; } = new();

        public static async Task<Tab> CreateAsync(EtcdClient client, string[] keys)
        {
            string layer = $"{Guid.NewGuid():N}/";
            string[][] pairs = [.. keys.Select(static key => key.Split('=', 2))];
            var store = new EtcdSettingsStore(client, layer);
            EtcdSettingsPlan plan = await store.PlanEditAsync(pairs.ToDictionary(static p => p[0].Replace('/', ':'), static string? (p) => p[1]), Cancel);
            return new(client, layer, pairs[^1][0], (await store.ApplyAsync(plan.Waive(EtcdSettingsWaivers.Check), "ann", null, Cancel)).Revision);
        }

        public async Task<Draft?> EditFlagAsync(Action<FlagDraft> edit, Func<StoredFlag, bool>? isOffered = null)
        {
            if (StoredFlag.In(await ExplainAsync()).SingleOrDefault(static f => f.Name == "Beta") is not { } flag || isOffered?.Invoke(flag) == false)
                return null;

            FlagDraft draft = await FlagDraft.OfAsync(Client, flag, Batch, Cancel);
            edit(draft);
            return draft;
        }

        public async Task<Draft?> EditSettingAsync(Func<EtcdEffectiveSetting, string, string?> edit, Func<EtcdEffectiveSetting, bool>? isOffered = null)
        {
            if ((await ExplainAsync()).LastOrDefault(s => s.Item.Key == Layer + Key) is not { } setting || isOffered?.Invoke(setting) == false)
                return null;

            SettingDraft draft = await SettingDraft.OfAsync(Client, setting, Batch, Cancel);
            draft.Text = edit(setting, draft.Text!);
            return draft;
        }

        /// <returns>False if there are no changes, which disables the button.</returns>
        public async Task<bool> AddToBatchAsync(Draft draft)
        {
            EtcdSettingsPlan plan = await draft.PlanAsync(Client, Cancel);
            if (plan.Changes.Count > 0)
                Batch.Add(draft, plan);
            return plan.Changes.Count > 0;
        }

        /// <returns>False if the dialog warns that this overwrites another change, or says that there are no changes.</returns>
        public async Task<bool> SaveAsync(Draft draft, EtcdSettingsPlan? shown = null, bool mayOverwrite = false)
        {
            shown ??= await draft.PlanAsync(Client, Cancel);
            if (shown.Changes.Count == 0 || (draft.Overwrites(shown) && !mayOverwrite))
                return false;

            await new EtcdSettingsStore(Client, shown.Prefix).ApplyAsync(shown.Waive(EtcdSettingsWaivers.Check), "ann", null, Cancel);
            return true;
        }

        /// <summary>Names a listed flag by its id, because its index means nothing.</summary>
        public async Task<string> ReadAsync()
        {
            Dictionary<string, string> keys = await Client.Kv.ListAsync(EtcdRange.Prefix(Layer), null, Cancel)
                .ToDictionaryAsync(item => item.Key.ToString()[Layer.Length..], static item => item.Value.ToString(), null, Cancel);
            return string.Join(", ", keys.Select(key => $"{NameOf(key.Key)}={key.Value}").Order(StringComparer.Ordinal));

            string NameOf(string key) => key.Length > Entry.Length && keys.TryGetValue($"{key[..Entry.Length]}/id", out string? id) ? id + key[Entry.Length..] : key;
        }

        private async Task<IReadOnlyList<EtcdEffectiveSetting>> ExplainAsync()
        {
            var source = new EtcdConfigurationSource();
            source.AddPrefix(Layer, EtcdValueFormat.ByExtension);
            return await source.ExplainAsync(Client, Cancel);
        }
    }
}
