using Etcd.Browser.Settings;
using Etcd.Browser.Settings.Flags;
using Etcd.Browser.Tests.Settings;
using Etcd.Configuration;
using Microsoft.Extensions.Hosting;

namespace Etcd.Browser.Tests.Writes;

/// <summary>What a draft stores for what was typed, and when someone else changes its flag.</summary>
public sealed class DraftTests(FlagEditorTests.Member member) : IClassFixture<FlagEditorTests.Member>
{
    private readonly string _layer = $"{Guid.NewGuid():N}/";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private EtcdSettingsStore Store => new(member.Client, _layer);

    [Theory]
    [InlineData("A::B")]
    [InlineData(":A")]
    [InlineData("A:")]
    [InlineData("A: :B")]
    [InlineData("A//B")]
    [InlineData(" ")]
    public async Task A_name_with_an_empty_part_is_refused(string name)
    {
        EtcdConfigurationException refusal =
            await Assert.ThrowsAsync<EtcdConfigurationException>(() => new SettingDraft(_layer) { Name = name }.PlanAsync(member.Client, Cancel));

        Assert.Contains("empty part", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Limit", "20\n", "20")]
    [InlineData("Limit", "20\n\n", "20")]
    [InlineData("Pem", "a\nb\n", "a\nb\n")]
    [InlineData("a.yaml", "a: 1\n", "a: 1\n")]
    public async Task Enter_after_a_one_line_setting_is_not_stored(string name, string typed, string stored)
    {
        EtcdSettingsPlan plan = await new SettingDraft(_layer) { Name = name, ShownText = typed }.PlanAsync(member.Client, Cancel);

        Assert.Equal(stored, Assert.Single(plan.Changes).NewValue);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Overwriting_a_flag_leaves_no_part_of_the_other_change(bool isRevert)
    {
        await SaveAsync(new SettingDraft(_layer) { Name = "FeatureManagement:Beta:EnabledFor", Text = "false" });
        await SaveAsync(new SettingDraft(_layer) { Name = "FeatureManagement:Beta:conditions:client_filters:0:Name", Text = "Region" });
        IReadOnlyDictionary<string, string?> off = await Store.ExportAsync(Cancel);
        long turnedOn = await SaveAsync(await SwitchAsync(isOn: true));
        Draft draft = isRevert ? new RevertDraft(_layer, turnedOn) : await SwitchAsync(isOn: false);

        await SaveAsync(new SettingDraft(_layer) { Name = "FeatureManagement:Beta:EnabledFor:1:Name", Text = "AlwaysOn" });

        Assert.True(draft.Overwrites(await draft.PlanAsync(member.Client, Cancel)));
        await SaveAsync(draft);
        Assert.Equal(off.OrderBy(static s => s.Key), (await Store.ExportAsync(Cancel)).OrderBy(static s => s.Key));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_rollout_of_a_flag_ends_when_someone_adds_a_filter_to_it()
    {
        await SaveAsync(new SettingDraft(_layer) { Name = "FeatureManagement:Beta:EnabledFor:0:Name", Text = "Region" });
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddEtcdSource(source =>
        {
            (source.ConnectionString, source.ReloadOnChange, source.ReportAs) = (member.Etcd.ConnectionString, true, "shop");
            source.AddPrefix(_layer);
        });
        using IHost instance = builder.Build();
        await instance.StartAsync(Cancel);
        await UntilAsync(async () => (await Store.GetRolloutAsync(Cancel)).Applied.Count == 1, "the instance to report");
        EtcdSettingsPlan off = await (await SwitchAsync(isOn: false)).PlanAsync(member.Client, Cancel);
        Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(off, "ann", null, new() { Bake = TimeSpan.FromHours(1) }, Cancel);
        await UntilAsync(async () => await Store.GetRolloutProgressAsync(Cancel) is { Phase: EtcdRolloutPhase.Baking }, "the first stage");

        var filter = new SettingDraft(_layer) { Name = "FeatureManagement:Beta:EnabledFor:1:Name", Text = "AlwaysOn" };
        Assert.True((await filter.PlanAsync(member.Client, Cancel)).Ends(Assert.Single(await Store.GetRunningRolloutsAsync(Cancel))));
        await member.Client.Kv.PutAsync($"{_layer}FeatureManagement/Beta/EnabledFor/1/Name", "AlwaysOn", null, Cancel);

        Assert.Equal(EtcdSettingsFailure.Conflict, (await rollout.WaitAsync(Patience, Cancel)).Failure);
        await instance.StopAsync(Cancel);
    }

    private async Task<FlagDraft> SwitchAsync(bool isOn)
    {
        StoredFlag flag = Assert.Single((await new SettingsReader(member.Client, [_layer]).ReadAsync(Cancel)).Flags);
        FlagDraft draft = await FlagDraft.OfAsync(member.Client, flag, null, Cancel);
        draft.Flag.IsOn = isOn;
        return draft;
    }

    private async Task<long> SaveAsync(Draft draft) => (await Store.ApplyAsync(await draft.PlanAsync(member.Client, Cancel), "ann", null, Cancel)).Revision;
}
