using System.Net;
using System.Security.Cryptography;
using System.Text;
using Etcd.Client;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Configuration.Tests.Suites;

/// <summary>Goal: an application gets a sealed value's secret or an error, never its ciphertext; and no tool stores one that would not open.</summary>
public abstract class SealedSuite : ConfigurationSuite
{
    private const string Secret = "hunter2 é";
    private const string Refusal = "PrivateKeyProvider failed with System.Net.Http.HttpRequestException (status 403)";

    private static readonly RSA Old = RSA.Create(2048), New = RSA.Create(2048);

    private EtcdSettingsStore Store => new(Client, Prefix, Time);

    [Fact]
    public async Task Only_effective_values_are_opened_by_their_names_within_the_layer()
    {
        await PutTogetherAsync(
            ("low/Db", Seal("Db", New)), ("high/db", Seal("DB") + "\r\n"), ("high/Mail.yaml", $"Key: |\n  {Seal("Mail:Key")}\n"), ("own/Pin", Seal("Pin")));

        IConfigurationRoot root = Build(source => source.AddPrefix(Prefix + "low").AddPrefix(Prefix + "high", EtcdValueFormat.ByExtension)
            .AddPrefix(Prefix + "own", section: "Card").PrivateKey = Convert.ToBase64String(Encoding.ASCII.GetBytes(Old.ExportRSAPrivateKeyPem())));

        Assert.Equal((Secret, Secret, Secret), (root["Db"], root["Mail:Key"], root["Card:Pin"]));
    }

    [Fact]
    public async Task A_value_that_does_not_open_is_refused_by_an_edit_and_rejected_after_a_put()
    {
        string good = Seal("Db");
        await PutAsync("Db", good);
        IConfigurationRoot root = await StartAsync();
        (string Name, string Value, string Cause)[] faults =
        [
            ("Db", Change(good, good.Length - 30), "corrupt"), ("Db", Change(good, 2), "corrupt"), ("Db", good[..^4], "corrupt"),
            ("Db", Seal("Db", New), $"sealed for the key {KeyOf(New).Id}"), ("Db", "Host=a;Password=" + good, "other text around it"),
            ("credentials.json", $$"""{"key":"{{good}}"}""", "other text around it"),
            ("Title", good, "sealed for the name 'Db'"), ("Shown/Db", good, "sealed for the name 'Db'"),
        ];
        foreach ((string name, string value, string cause) in faults)
        {
            Assert.Contains(cause, await RefusalAsync(name.Replace('/', ':'), value));
            await PutAsync(name, value);

            Assert.False(await ProviderOf(root).ReloadAsync(Token));
            Assert.Contains(cause, ProviderOf(root).Status.Problem!.Message);
            Assert.Equal([Secret], root.AsEnumerable().Select(static setting => setting.Value));
            await (name == "Db" ? (Task)PutAsync(name, good) : Client.Kv.DeleteAsync(EtcdRange.Single(Prefix + name), null, Token).AsTask());
            Assert.True(await ProviderOf(root).ReloadAsync(Token));
        }
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_stored_bad_value_does_not_hide_another_and_one_change_repairs_both()
    {
        await PutTogetherAsync(("low/Z", Corrupt("Z")), ("high/Z", "clear"));
        IConfigurationRoot root = await StartAsync(source => source.AddPrefix(Prefix + "low").AddPrefix(Prefix + "high").Selections.RemoveAt(0));
        await PutTogetherAsync(("low/A", Corrupt("A")), ("low/B", Corrupt("B")));
        Assert.False(await ProviderOf(root).ReloadAsync(Token));

        Assert.Contains("low/C' cannot be opened", await RefusalAsync("low:C", Corrupt("C")));
        Assert.Contains("low/B' cannot be opened", await RefusalAsync("low:B", Corrupt("B")));
        Assert.Contains("low/Z' cannot be opened", await RefusalAsync("high:Z", null));
        Assert.Contains("low/A' cannot be opened", await RefusalAsync("low:B", Seal("B")));
        await Store.ApplyAsync(await Store.PlanEditAsync(new Dictionary<string, string?> { ["low:A"] = Seal("A"), ["low:B"] = Seal("B") }, Token), "ann", null, Token);

        await UntilAsync(() => root["A"] == Secret);

        static string Corrupt(string name)
        {
            string good = Seal(name);
            return Change(good, good.Length - 30);
        }
    }

    [Fact]
    public async Task A_start_without_the_key_fails_instead_of_going_back_to_the_clear_value()
    {
        await PutAsync("Db", "old");
        Assert.Contains((await EditAsync("Db", Seal("Db"))).Warnings, static warning => warning.EndsWith("change it.", StringComparison.Ordinal));

        Assert.Contains("no private key is set", Assert.Throws<EtcdConfigurationException>(() => Follow()).Message);
    }

    [Fact]
    public async Task A_report_without_keys_stops_edits_and_rollouts()
    {
        await StartAsync();
        await Client.Kv.PutAsync($"config-status/old/{Prefix}", $$"""{"service":"old","instance":"a","layers":["{{Prefix}}"],"revision":1}""", null, Token);
        EtcdSettingsPlan plan = await PlanAsync("Db", Seal("Db"));

        Assert.Matches("by old a: .* no private key is set", await RefusalAsync("Db.json", $$"""{"Key":"{{Seal("Db:Key")}}"}"""));
        Assert.Contains("by old a", (await Assert.ThrowsAsync<EtcdConfigurationException>(() => Store.RollOutAsync(plan, "ann", null, null, Token))).Message);
        Assert.Contains("by old a", (await Assert.ThrowsAsync<EtcdConfigurationException>(() => Store.CheckAsync(plan, "ann", null, Token))).Message);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task An_overridden_value_may_be_stored_but_not_uncovered()
    {
        await PutAsync("orders/Db", "own");
        IConfigurationRoot root = await StartAsync(
            source => source.AddPrefix(Prefix + "common").AddPrefix(Prefix + "QA").AddPrefix(Prefix + "orders").Selections.RemoveAt(0));

        Assert.Matches("shared layer.*do not report", string.Join(' ', (await EditAsync("QA:Db", Seal("Db", New))).Warnings));
        Assert.Contains($"'{Prefix}QA/Db' cannot be opened", await RefusalAsync("orders:Db", null));
        string good = Seal("Db");
        await EditAsync("QA:Db", Change(good, good.Length - 30));
        // The check must not overtake the instance's watch.
        Assert.True(await ProviderOf(root).ReloadAsync(Token));
        Assert.Contains("corrupt", await RefusalAsync("orders:Db", null));

        await PutAsync("QA/Pin", "1234");
        Assert.Contains($"overrides an unsealed value in {Prefix}QA/Pin", string.Join(' ', (await EditAsync("orders:Pin", Seal("Pin"))).Warnings));
    }

    [Fact]
    public async Task Plaintext_over_a_sealed_layer_is_refused_although_no_instance_reports()
    {
        await PutAsync("Orders/Db", Seal("Db"));
        var store = new EtcdSettingsStore(Client, Prefix + "Orders@Production/");
        EtcdSettingsPlan plan = await store.PlanEditAsync(new Dictionary<string, string?> { ["db"] = "clear" }, Token);

        EtcdConfigurationException refusal = await Assert.ThrowsAsync<EtcdConfigurationException>(() => store.ApplyAsync(plan, "ann", null, Token));

        Assert.Equal(EtcdSettingsFailure.Plaintext, refusal.Failure);
        Assert.Empty(await store.ExportAsync(Token));
    }

    [Fact]
    public async Task Plaintext_in_place_of_a_sealed_value_is_refused_unless_waived()
    {
        await PutTogetherAsync(("low/Db", Seal("Db")), ("low/Pin", "1"), ("high/Pin", Seal("Pin")), ("App.yaml", $"Key: {Seal("App:Key")}"));
        await StartAsync(source => source.AddPrefix(Prefix + "low").AddPrefix(Prefix + "high").Selections.RemoveAt(0));
        await UntilAsync(async () => await Store.GetSealingKeysAsync(Token) is [{ UsedBy: 1 }]);

        Assert.Contains($"the sealed value in {Prefix}low/Db.", await FindingAsync("high:db", "clear"));
        Assert.Contains("low/Db was sealed, but", await FindingAsync("low:Db", "clear"));
        Assert.Contains("low/Db was sealed, but", await FindingAsync("low:Db", ""));
        Assert.Contains("high/Db is not sealed", await FindingAsync("high:Db", ""));
        Assert.StartsWith($"{Prefix}low/Pin is not sealed", Assert.Single(await ReviewAsync("high:Pin", null)));
        Assert.Contains("had a sealed value for App:Key", await FindingAsync("App.yaml", "Key: clear"));
        Assert.Empty(await ReviewAsync("high:Color", "red"));

        async Task<string> FindingAsync(string name, string value)
        {
            EtcdConfigurationException refusal = await Assert.ThrowsAsync<EtcdConfigurationException>(() => EditAsync(name, value));
            EtcdSettingsPlan plan = await PlanAsync(name, value);
            Assert.Equal((EtcdSettingsFailure.Plaintext, 1), (refusal.Failure, plan.Changes.Count));
            Assert.Contains((await Store.ReviewSealedValuesAsync(plan.Waive(EtcdSettingsWaivers.Plaintext), Token))[0], refusal.Message);
            return refusal.Message;
        }

        async Task<IReadOnlyList<string>> ReviewAsync(string name, string? value) => await Store.ReviewSealedValuesAsync(await PlanAsync(name, value), Token);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_reader_of_the_whole_prefix_stops_the_sealed_value_of_another_service()
    {
        var layer = new EtcdSettingsStore(Client, Prefix + "cart@Production/", Time);
        EtcdSettingsPlan plan = await layer.PlanEditAsync(new Dictionary<string, string?> { ["Db"] = Seal("Db", New) }, Token);
        Assert.Contains("another service without UseLayers", string.Join(' ', await layer.ReviewSealedValuesAsync(plan, Token)));
        await PutAsync("Color", "red");
        await StartAsync();

        EtcdConfigurationException refusal = await Assert.ThrowsAsync<EtcdConfigurationException>(() => layer.ApplyAsync(plan, "ann", null, Token));

        Assert.Contains($"It reads all of '{Prefix}'", refusal.Message);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_plan_that_was_just_checked_is_not_tried_again()
    {
        using var vault = new Vault();
        await PutAsync("Db", Seal("Db"));
        await StartAsync(source => (source.PrivateKey, source.PrivateKeyProvider) = (null, () => [vault]));
        EtcdSettingsStore store = Store;
        EtcdSettingsPlan plan = await store.AskInstancesAsync(await PlanAsync("Pin", Seal("Pin")), "ann", Token);

        // A second trial would fail.
        vault.IsDown = true;

        Assert.Null((await store.ApplyAsync(plan, "ann", null, Token)).Unchecked);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_vault_is_asked_once_per_value_and_again_after_its_outage()
    {
        using var vault = new Vault();
        await PutAsync("Db", Seal("Db"));
        IConfigurationRoot root = Follow(source => source.PrivateKeyProvider = () => [vault]);

        vault.IsDown = true;
        await PutAsync("Color", "red");
        await UntilAsync(() => root["Color"] == "red");
        await PutAsync("Pin", Seal("Pin"));
        await UntilAsync(() => ProviderOf(root).Status.Problem?.Message.Contains("failed with System.IO.IOException", StringComparison.Ordinal) == true);
        vault.IsDown = false;

        await UntilAsync(() => root["Pin"] == Secret);
    }

    [Fact]
    public async Task A_start_names_the_status_of_a_vault_that_refuses_but_not_its_message()
    {
        await PutAsync("Db", Seal("Db"));
        var log = new FakeLogCollector();

        EtcdConfigurationException failure = Assert.Throws<EtcdConfigurationException>(() =>
            Follow(source => (source.LoggerFactory, source.PrivateKeyProvider) = (log.Factory, Refuse)));

        Assert.Contains(Refusal, failure.Message);
        Assert.DoesNotContain("no private key is set", failure.Message);
        Assert.Contains(log.GetSnapshot(), static record => record.Message.Contains(Refusal, StringComparison.Ordinal));
        Assert.DoesNotContain(Secret, string.Join('\n', log.GetSnapshot().Select(static r => $"{r.Message} {r.Exception}").Append($"{failure}")));
    }

    [Fact]
    public async Task An_edit_the_report_and_the_health_check_name_the_status_of_a_vault_that_refuses()
    {
        IConfigurationRoot root = await StartAsync(static source => (source.PrivateKey, source.PrivateKeyProvider) = (null, Refuse));

        await UntilAsync(async () => (await RefusalAsync("Db", Seal("Db"))).Contains(Refusal, StringComparison.Ordinal));
        await PutAsync("Db", Seal("Db"));

        await UntilHealthAsync(root, HealthStatus.Unhealthy, Refusal);
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token))[0].Reason?.Contains(Refusal, StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task A_custom_format_may_contain_sealed_values()
    {
        IConfigurationRoot root = await StartAsync(static source =>
            source.Selections[0] = source.Selections[0] with { Parser = static item => [new("Db", $"{item.Value}".Split('=')[1])] });

        await EditAsync("App", "Db=" + Seal("App:Db"));

        await UntilAsync(() => root["App:Db"] == Secret);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Keys_rotate_through_their_file_even_beside_a_failed_vault_and_a_revert_needs_the_retired_one()
    {
        using var folder = new TempFolder();
        string file = folder.Write("keys", Old.ExportRSAPrivateKeyPem());
        await PutAsync("Db", Seal("Db"));
        var log = new FakeLogCollector();
        IConfigurationRoot root = await StartAsync(source =>
            (source.LoggerFactory, source.PrivateKey, source.PrivateKeyFile, source.PrivateKeyProvider) = (log.Factory, null, file, static () => throw new IOException()));

        // Too early for the old key.
        folder.Write("keys", New.ExportPkcs8PrivateKeyPem());
        await UntilAsync(async () => (await Store.GetSealingKeysAsync(Token)).Count == 2);
        Assert.Equal([(KeyOf(Old).Id, 1)], (await Store.GetSealingKeysAsync(Token)).Where(static key => !key.IsUnused).Select(static key => (key.KeyId, key.MissingOn)));
        await UntilAsync(() => log.GetSnapshot().Any(static record => record.Message.Contains($"{KeyOf(Old).Id} was removed", StringComparison.Ordinal)));
        await UntilHealthAsync(root, HealthStatus.Degraded, $"{KeyOf(Old).Id} was removed");
        EtcdSettingsResult resealed = await EditAsync("Db", Seal("Db", New));
        await UntilAsync(async () => await Store.GetSealingKeysAsync(Token) is [{ HeldBy: 1, UsedBy: 1, StoredValues: 1 }]);
        await UntilHealthAsync(root, HealthStatus.Healthy);

        EtcdSettingsPlan revert = await Store.PlanRevertAsync(resealed.Revision, force: false, Token);
        Assert.Contains(KeyOf(Old).Id, (await Assert.ThrowsAsync<EtcdConfigurationException>(() => Store.ApplyAsync(revert, "ann", null, Token))).Message);
        Assert.Equal(Secret, root["Db"]);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_half_written_or_removed_key_file_is_reported_until_it_is_repaired()
    {
        using var folder = new TempFolder();
        string pem = Old.ExportRSAPrivateKeyPem(), file = folder.Write("keys", pem);
        await PutAsync("Db", Seal("Db"));
        IConfigurationRoot root = await StartAsync(source => (source.PrivateKey, source.PrivateKeyFile) = (null, file));

        folder.Write("keys", pem + New.ExportRSAPrivateKeyPem()[..500]);
        await UntilAsync(async () => await Store.GetSealingKeysAsync(Token) is [{ HeldBy: 1, MissingOn: 1 }]);
        await UntilHealthAsync(root, HealthStatus.Degraded, "is not an RSA PRIVATE KEY");
        File.Delete(file);
        await UntilHealthAsync(root, HealthStatus.Degraded, "cannot be read");
        folder.Write("keys", pem);

        await UntilAsync(async () => await Store.GetSealingKeysAsync(Token) is [{ HeldBy: 1, MissingOn: 0 }]);
        await UntilHealthAsync(root, HealthStatus.Healthy);
    }

    [Theory]
    [InlineData(false, false, 3)]
    [InlineData(true, false, 4)]
    [InlineData(true, true, 3)]
    [Trait("Category", "CI")]
    public async Task The_last_known_good_file_stays_sealed_and_follows_a_reseal(bool hasParser, bool savesParsed, int format)
    {
        using var folder = new TempFolder();
        await PutAsync("Db", Seal("Db"));
        IConfigurationRoot first = Start(Url, Old.ExportRSAPrivateKeyPem() + New.ExportRSAPrivateKeyPem());
        await PutAsync("Db", Seal("Db", New));
        Assert.True(await ProviderOf(first).ReloadAsync(Token));

        string saved = await File.ReadAllTextAsync(folder.File("good"), Token), nowhere = $"http://127.0.0.1:{FreePorts.Take()}";
        Assert.StartsWith($"{{\"format\":{format},", saved);
        Assert.DoesNotContain("hunter2", saved);
        Assert.Equal(Secret, Start(nowhere, New.ExportRSAPrivateKeyPem())["App:Db"]);
        Assert.Throws<EtcdConfigurationException>(() => Start(nowhere, null));

        IConfigurationRoot Start(string url, string? key) => Build(
            source =>
            {
                source.Selections.Add(EtcdKeySelection.Prefix(Prefix, section: "App") with { Parser = hasParser ? static item => [new("", $"{item.Value}")] : null });
                (source.LastKnownGoodFile, source.SaveParsedValues, source.PrivateKey) = (folder.File("good"), savesParsed, key);
                GiveUpSoon(source);
            },
            url);
    }

    // Release 0.2.0 saved a sealed value like any other text.
    [Fact]
    [Trait("Category", "CI")]
    public async Task A_sealed_value_in_a_file_of_format_1_is_opened()
    {
        using var folder = new TempFolder();
        string file = folder.File("good");
        await PutAsync("Db", "clear");
        Start(Url);
        await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file, Token)).Replace("\"clear\"", $"\"{Seal("Db")}\""), Token);

        Assert.StartsWith("{\"format\":1,", await File.ReadAllTextAsync(file, Token));
        Assert.Equal(Secret, Start($"http://127.0.0.1:{FreePorts.Take()}")["Db"]);

        IConfigurationRoot Start(string url) => Build(
            source =>
            {
                (source.AddPrefix(Prefix).LastKnownGoodFile, source.PrivateKey) = (file, Old.ExportRSAPrivateKeyPem());
                GiveUpSoon(source);
            },
            url);
    }

    private static EtcdSealingKey KeyOf(RSA key) => EtcdSealingKey.Parse(key.ExportSubjectPublicKeyInfoPem());

    private static string Seal(string name, RSA? key = null) => KeyOf(key ?? Old).Seal(name, Secret);

    private static IEnumerable<RSA> Refuse() => throw new HttpRequestException(Secret, null, HttpStatusCode.Forbidden);

    private static string Change(string text, int at) => text.Remove(at, 1).Insert(at, text[at] == 'A' ? "B" : "A");

    private static async Task UntilHealthAsync(IConfiguration configuration, HealthStatus status, string cause = "")
    {
        var services = new ServiceCollection();
        services.AddLogging().AddSingleton(configuration).AddHealthChecks().AddEtcdConfiguration(failureStatus: HealthStatus.Unhealthy);
        await using ServiceProvider provider = services.BuildServiceProvider();
        HealthCheckService health = provider.GetRequiredService<HealthCheckService>();
        await UntilAsync(async () => (await health.CheckHealthAsync(Token)).Entries.Values
            .Any(entry => entry.Status == status && (entry.Description ?? "").Contains(cause, StringComparison.Ordinal)));
    }

    private Task<EtcdSettingsPlan> PlanAsync(string name, string? value) => Store.PlanEditAsync(new Dictionary<string, string?> { [name] = value }, Token);

    private async Task<EtcdSettingsResult> EditAsync(string name, string? value) => await Store.ApplyAsync(await PlanAsync(name, value), "ann", null, Token);

    private async Task<string> RefusalAsync(string name, string? value)
    {
        EtcdConfigurationException refusal = await Assert.ThrowsAsync<EtcdConfigurationException>(() => EditAsync(name, value));
        Assert.Equal((EtcdSettingsFailure.Rejected, 1), (refusal.Failure, (await PlanAsync(name, value)).Changes.Count));
        return refusal.Message;
    }

    private async Task<IConfigurationRoot> StartAsync(Action<EtcdConfigurationSource>? configure = null)
    {
        IConfigurationRoot root = Follow(source =>
        {
            (source.ReportAs, source.PrivateKey) = ("orders", Old.ExportPkcs8PrivateKeyPem());
            configure?.Invoke(source);
        });
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);
        return root;
    }

    private sealed class Vault : RSA
    {
        public bool IsDown { get; set; }

        public override byte[] Decrypt(byte[] data, RSAEncryptionPadding padding) => IsDown ? throw new IOException() : Old.Decrypt(data, padding);

        public override RSAParameters ExportParameters(bool includePrivateParameters) => Old.ExportParameters(includePrivateParameters: false);

        public override void ImportParameters(RSAParameters parameters) => throw new NotSupportedException();
    }
}
