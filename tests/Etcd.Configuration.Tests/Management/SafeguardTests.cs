using Etcd.Configuration.Tests.Suites;
using Etcd.Configuration.Tests.Validation;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Configuration.Tests.Management;

/// <summary>Goal: every writer asks the instances first, and none overwrites an operator's edit, unless told to.</summary>
public sealed class SafeguardTests(ConfigurationServerFixture etcd) : ApplicationSuite(etcd)
{
    private EtcdSettingsStore Store => new(Client, Prefix);

    [Theory]
    [InlineData("import")]
    [InlineData("edit")]
    [InlineData("seed")]
    [InlineData("revert")]
    public async Task A_change_that_an_instance_rejects_is_stored_only_without_the_check(string writer)
    {
        EtcdSettingsResult unasked = await Store.SeedAsync(RolloutSuite.Env("Limit=2O"), "ann", null, Token);
        Assert.Equal("No running instance reports that it reads these settings.", unasked.Unchecked);
        long fix = (await Store.SeedAsync(RolloutSuite.Env("Limit=20"), "ann", null, Token)).Revision;
        Build(static b => b.Services.AddOptions<ValidationTests.ShopOptions>().Bind(b.Configuration), static source => source.ReportAs = "shop");
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);

        EtcdConfigurationException refusal = await Assert.ThrowsAsync<EtcdConfigurationException>(() => WriteAsync(EtcdSettingsWaivers.None));

        Assert.Equal((EtcdSettingsFailure.Rejected, "20"), (refusal.Failure, (await Store.ExportAsync(Token))["Limit"]));
        Assert.Equal("The check was skipped.", (await WriteAsync(EtcdSettingsWaivers.Check)).Unchecked);
        Assert.Equal("2O", (await Store.ExportAsync(Token))["Limit"]);

        async Task<EtcdSettingsResult> WriteAsync(EtcdSettingsWaivers waivers) => writer == "seed"
            ? await Store.SeedWithAsync(RolloutSuite.Env("Limit=2O"), waivers, "ann", null, Token)
            : await Store.ApplyAsync((await PlanAsync()).Waive(waivers), "ann", null, Token);

        Task<EtcdSettingsPlan> PlanAsync() => writer switch
        {
            "import" => RolloutSuite.ImportOfAsync(Store, "Limit=2O"),
            "edit" => Store.PlanEditAsync(RolloutSuite.Env("Limit=2O"), Token),
            _ => Store.PlanRevertAsync(fix, cancellationToken: Token),
        };
    }

    [Fact]
    public async Task A_json_file_can_adopt_a_kill_switch()
    {
        await PutAsync("Checkout", "false");
        EtcdSettingsPlan plan = await Store.PlanImportAsync(EtcdSettingsFile.Parse("""{ "Checkout": false }"""u8.ToArray(), EtcdSettingsFormat.Json), false, 0, Token);

        Assert.Equal("False", Assert.Single((await Store.ApplyAsync(plan, "ci", null, Token)).Changes).NewValue);
    }

    [Fact]
    public async Task An_import_does_not_turn_a_kill_switch_back_on()
    {
        await Store.ApplyAsync(await RolloutSuite.ImportOfAsync(Store, "Checkout=on"), "ci", null, Token);
        await PutAsync("Checkout", "off");
        EtcdSettingsPlan plan = await Store.PlanImportAsync(new Dictionary<string, string?> { ["Checkout"] = "on" }, cancellationToken: Token);

        Exception atOnce = await Assert.ThrowsAsync<EtcdConfigurationException>(() => Store.ApplyAsync(plan, "ci", null, Token));
        Exception gradually = await Assert.ThrowsAsync<EtcdConfigurationException>(() => Store.RollOutAsync(plan, "ci", null, null, Token));

        Assert.All([atOnce, gradually], static e => Assert.Equal(EtcdSettingsFailure.ManualEdits, EtcdConfigurationException.FailureOf(e)));
        Assert.Equal("off", (await Store.ExportAsync(Token))["Checkout"]);
        Assert.Single((await Store.ApplyAsync(plan.Waive(EtcdSettingsWaivers.ManualEdits), "ci", null, Token)).Changes);
    }
}
