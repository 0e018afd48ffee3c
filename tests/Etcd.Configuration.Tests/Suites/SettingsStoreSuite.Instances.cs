namespace Etcd.Configuration.Tests.Suites;

public abstract partial class SettingsStoreSuite
{
    [Fact]
    public async Task A_rollout_waits_for_the_instances_that_read_a_changed_key()
    {
        long before = (await ImportAsync("a:X=1 b:X=1")).Revision;
        EtcdSettingsResult deletion = await ImportAsync("a:X");
        await ReportAsync("fast", Prefix, deletion.Revision);
        await ReportAsync("slow", Prefix + "a/", before);
        await ReportAsync("unaffected", Prefix + "b/", before);
        await ReportAsync("unrelated", "elsewhere/", before);
        await Client.Kv.PutAsync("config-status/stray", "not JSON", null, Token);

        Assert.Equal("fast||slow", Names(await Store.WaitForPropagationAsync(deletion, TimeSpan.Zero, Token)));
        Assert.Equal("fast,unaffected||slow", Names(await Store.GetRolloutAsync(Token)));

        Task<EtcdRollout> waiting = Store.WaitForPropagationAsync(deletion, Patience, Token);
        await ReportAsync("slow", Prefix + "a/", before, $",\"rejectedRevision\":{deletion.Revision},\"reason\":\"X is required\"");
        Assert.Equal("fast|slow|", Names(await waiting));
        await CompactAsync();
        Assert.Equal("fast,unaffected|slow|", Names(await Store.WaitForPropagationAsync(await ImportAsync("a:X"), Patience, Token)));
        Assert.Equal("||fast,slow", Names(await Store.WaitForPropagationAsync(await ImportAsync("a:X=2"), TimeSpan.Zero, Token)));
    }

    [Fact]
    public async Task A_revision_from_before_a_restore_does_not_count_as_applied()
    {
        static string Rejecting(long revision) => $",\"rejectedRevision\":{revision},\"reason\":\"Y is missing\"";
        EtcdSettingsResult result = await ImportAsync("X=1");
        await ReportAsync("ahead", Prefix, result.Revision, Rejecting(result.Revision + 1));
        await ReportAsync("stuck", Prefix, result.Revision + 1000, Rejecting(result.Revision));
        await ReportAsync("slow", Prefix, result.Revision + 1000, Rejecting(result.Revision - 1));

        Assert.Equal("ahead|stuck|slow", Names(await Store.WaitForPropagationAsync(result, TimeSpan.Zero, Token)));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Providers_report_a_rejected_import_and_its_revert()
    {
        await ImportAsync("Limit=1");
        foreach (EtcdValueFormat format in new[] { EtcdValueFormat.Raw, EtcdValueFormat.Json })
        {
            Build(source =>
            {
                source.AddPrefix(Prefix, format).ReloadOnChange = true;
                (source.ReportAs, source.InstanceName) = ("Orders", format.ToString());
            });
        }

        await UntilAsync(async () => (await Store.GetRolloutAsync(Token)).Applied.Count == 2);
        EtcdSettingsPlan plan = await Store.PlanImportAsync(Settings("Limit=1o"), cancellationToken: Token);
        EtcdSettingsResult typo = await Store.ApplyAsync(plan.Waive(EtcdSettingsWaivers.Check), "ann", null, Token);
        EtcdRollout rollout = await Store.WaitForPropagationAsync(typo, Patience, Token);

        Assert.Equal("Raw|Json|", Names(rollout));
        Assert.Contains(Prefix + "Limit", rollout.Rejected[0].Reason);
        Assert.Equal(["not read", "unknown (the change was rejected)"], rollout.Effects.Select(static effect => effect.Description));
        Assert.Equal("Json,Raw||", Names(await Store.WaitForPropagationAsync(await RevertAsync(typo.Revision), Patience, Token)));
    }

    [Fact]
    public async Task An_instance_with_several_providers_counts_once()
    {
        EtcdSettingsResult result = await ImportAsync("a:X=1 b:X=1");
        foreach (string instance in new[] { "done", "failed", "half" })
            await ReportAsync(instance, Prefix + "a/", result.Revision, id: 0);
        await ReportAsync("done", Prefix + "b/", result.Revision);
        await ReportAsync("failed", Prefix + "b/", 0, $",\"rejectedRevision\":{result.Revision},\"reason\":\"X is too low\"");
        await ReportAsync("half", Prefix + "b/", 0);

        Assert.Equal("done|failed|half", Names(await Store.WaitForPropagationAsync(result, TimeSpan.Zero, Token)));
        Assert.Equal("done|failed|half", Names(await Store.GetRolloutAsync(Token)));
    }

    private static string Names(EtcdRollout rollout) => string.Join(
        '|', new[] { rollout.Applied, rollout.Rejected, rollout.Pending }.Select(list => string.Join(',', list.Select(r => r.Instance))));

    private async Task ReportAsync(string instance, string layer, long revision, string more = "", int id = 1) => await Client.Kv.PutAsync(
        $"config-status/Shop/{instance}/{id}",
        $$"""{"service":"Shop","instance":"{{instance}}","layers":["{{layer}}"],"revision":{{revision}}{{more}}}""",
        null,
        Token);
}
