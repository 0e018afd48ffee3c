using System.Text;
using Etcd.Client;
using Etcd.Configuration.Tests.Suites;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Tests.Mapping;

/// <summary>Goal: an imported list is the whole list, over lower layers and earlier sources. Other keys still merge by index.</summary>
public sealed class WholeListTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    private const string Three = """{ "Admins": ["ann", "intern", "tester"] }""";
    private const string OneServer = """{ "Servers": [{ "Host": "new" }] }""";
    private const string TwoServers = """{ "Servers": [{ "Host": "old", "Password": "hush", "Port": 81 }, { "Host": "other" }] }""";

    protected override string Url => etcd.Url;

    [Theory]
    [InlineData("""{ "Admins": ["carol"] }""", "carol")]
    [InlineData("""{ "Admins": [] }""", "")]
    [InlineData("Admins__0=carol", "carol")]
    [InlineData("""{ "Admins": { "0": "carol" } }""", "carol intern tester")]
    [InlineData("Admins__1=carol", "ann carol tester")]
    public async Task An_import_replaces_the_list_of_a_lower_layer_or_a_file(string file, string admins)
    {
        await ImportAsync("low/", Three);
        await ImportAsync("high/", file);

        Assert.All([Read("{}", "low/", "high/"), Read(Three, "high/")], root =>
        {
            Assert.Equal(admins, string.Join(' ', root.GetSection("Admins").Get<string[]>() ?? []));
            Assert.Equal(admins.Split(' ').ElementAtOrDefault(2), root["Admins:2"]);
            Assert.True(string.IsNullOrEmpty(root["Admins"]));
        });
    }

    [Fact]
    public async Task A_put_changes_one_item_of_an_imported_list()
    {
        await ImportAsync("low/", """{ "Admins": ["carol", "dave"] }""");
        await PutAsync("high/Admins/0", "erin");

        Assert.Equal(["erin", "dave"], Read(Three, "low/", "high/").GetSection("Admins").Get<string[]>()!);
    }

    [Fact]
    public async Task Removing_a_stray_key_from_a_list_leaves_it_whole()
    {
        await ImportAsync("low/", """{ "Admins": ["carol"], "Admins:Note": "x" }""");
        await ImportAsync("low/", """{ "Admins": { "Note": null } }""");

        Assert.Equal(["carol"], Read(Three, "low/").GetSection("Admins").Get<string[]>()!);
    }

    [Fact]
    public async Task A_file_cannot_use_a_marker_as_text()
    {
        Exception refusal = await Assert.ThrowsAsync<EtcdConfigurationException>(() => ImportAsync("low/", """{ "Title": "(whole list)" }"""));

        Assert.Contains("'Title'", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_empty_text_in_a_higher_layer_does_not_uncover_a_replaced_list()
    {
        await ImportAsync("low/", """{ "Admins": ["carol"] }""");
        await PutAsync("high/Admins", "");

        Assert.Equal(["carol"], Read(Three, "low/", "high/").GetSection("Admins").Get<string[]>()!);
    }

    [Fact]
    public async Task A_list_with_a_gap_and_two_spellings_stays_whole_through_an_export()
    {
        await ImportAsync("low/", """{ "Admins": ["carol", "dave"] }""");
        await PutAsync("low/admins/2", "erin");
        await Client.Kv.DeleteAsync(EtcdRange.Single(Prefix + "low/Admins/1"), null, Token);

        await ImportAsync("high/", EtcdSettingsFile.Format(await new EtcdSettingsStore(Client, Prefix + "low/").ExportAsync(Token), EtcdSettingsFormat.Json));

        Assert.Equal(["carol", "erin"], Read(Three, "high/").GetSection("Admins").Get<string[]>()!);
    }

    [Fact]
    public async Task Items_that_were_put_keep_their_meaning_through_an_export()
    {
        await PutAsync("high/Admins/0", "carol");
        var store = new EtcdSettingsStore(Client, Prefix + "high/");

        await ImportAsync("copy/", EtcdSettingsFile.Format(await store.ExportAsync(Token), EtcdSettingsFormat.Json));

        Assert.All(["high/", "copy/"], layer => Assert.Equal(["carol", "intern", "tester"], Read(Three, layer).GetSection("Admins").Get<string[]>()!));
    }

    [Theory]
    [InlineData(OneServer, "new  80")]
    [InlineData("Servers__0__Host=new", "new hush 81,other  80")]
    public async Task An_item_inherits_no_property_and_keeps_its_defaults(string file, string servers)
    {
        await ImportAsync("high/", file);

        Assert.Equal(servers, ServersOf(Manage(TwoServers, "high/")));
    }

    [Fact]
    public async Task Without_a_host_an_item_keeps_the_defaults_that_no_source_sets()
    {
        await ImportAsync("high/", OneServer);

        Assert.Equal("new  80", ServersOf(Read("""{ "Servers": [{ "Host": "old", "Password": "hush" }, { "Host": "other" }] }""", "high/")));
    }

    [Fact]
    public async Task Replacing_items_keep_their_order_and_can_be_read_by_index()
    {
        await ImportAsync("high/", Servers(12, static i => i % 2 == 0 ? $$"""{ "Host": "h{{i}}" }""" : $$"""{ "Host": "h{{i}}", "Port": {{i}} }"""));

        ConfigurationManager root = Manage(Servers(11, static _ => """{ "Host": "old", "Port": 81 }"""), "high/");

        Assert.Equal(string.Join(',', Enumerable.Range(0, 12).Select(static i => $"h{i}  {(i % 2 == 0 ? 80 : i)}")), ServersOf(root));
        Assert.Equal(("h10", null), (root["Servers:10:Host"], root["Servers:10:Port"]));

        static string Servers(int count, Func<int, string> item) => $$"""{ "Servers": [{{string.Join(',', Enumerable.Range(0, count).Select(item))}}] }""";
    }

    [Theory]
    [InlineData("Servers:0:Port", "82", "new  82")]
    [InlineData("Servers:00:Host", "later", "later  80")]
    public async Task A_later_source_changes_a_replacing_item_and_adds_none(string name, string value, string servers)
    {
        await ImportAsync("high/", OneServer);
        ConfigurationManager root = Manage(TwoServers, "high/");

        root.AddInMemoryCollection([new(name, value)]);

        Assert.Equal(servers, ServersOf(root));
    }

    [Fact]
    public async Task A_later_copy_of_the_settings_adds_no_item_once_the_import_has_all_properties()
    {
        await ImportAsync("high/", OneServer);
        ConfigurationManager root = Manage(TwoServers, "high/");
        root.AddInMemoryCollection([.. root.AsEnumerable().Where(static setting => setting.Value == "new")]);

        await ImportAsync("high/", """{ "Servers": [{ "Host": "new", "Password": "own", "Port": 82 }] }""");
        await ProviderOf(root).ReloadAsync(Token);

        Assert.Equal("new own 82", ServersOf(root));
    }

    [Fact]
    public async Task Code_can_assign_to_a_listed_item()
    {
        await ImportAsync("high/", OneServer);
        ConfigurationManager root = Manage(TwoServers, "high/");

        Assert.Single(root.GetSection("Servers").GetChildren())["Password"] = "vault";

        Assert.Equal("new vault 80", ServersOf(root));
    }

    [Fact]
    public async Task A_chained_configuration_lists_a_replacing_item_once_and_without_the_old_properties()
    {
        await ImportAsync("high/", OneServer);

        IConfigurationRoot outer = new ConfigurationBuilder()
            .AddConfiguration(Read(TwoServers, "high/")).AddInMemoryCollection([new("Servers:0:Port", "82")]).Build();

        Assert.Equal("new  82", ServersOf(outer));
    }

    [Fact]
    public async Task An_item_inherits_nothing_from_the_whole_list_of_an_earlier_provider()
    {
        await ImportAsync("low/", """{ "Servers": [{ "Host": "low", "Password": "low" }] }""");
        await ImportAsync("high/", OneServer);
        using ConfigurationManager root = Manage(TwoServers, "low/");
        Assert.Equal("low low 80", ServersOf(root));

        root.AddEtcd(Layers("high/"));

        Assert.Equal("new  80", ServersOf(root));
        Assert.All(["Servers:0:Password", "Servers:0:Port", "Servers:1:Host"], name => Assert.Null(root[name]));
    }

    [Fact]
    public async Task A_key_with_a_leading_zero_in_a_list_is_not_taken_for_another_item()
    {
        await ImportAsync("high/", """{ "Admins": ["carol", "dave"] }""");
        await PutAsync("high/Admins/01", "erin");

        Assert.Equal("erin", Read(Three, "high/")["Admins:01"]);
    }

    [Fact]
    public async Task A_seeded_list_stays_whole_in_the_last_known_good_file()
    {
        using var folder = new TempFolder();
        await new EtcdSettingsStore(Client, Prefix).SeedAsync(Parse("""{ "Admins": ["carol"] }"""), "ann", null, Token);
        await ProviderOf(Start(Url)).DisposeAsync();

        Assert.Equal(["carol"], Start("http://127.0.0.1:1").GetSection("Admins").Get<string[]>()!);

        IConfigurationRoot Start(string url) => Over(Three, source =>
        {
            (source.AddPrefix(Prefix).ConnectionString, source.LastKnownGoodFile) = (url, folder.File("good.json"));
            GiveUpSoon(source);
        });
    }

    private static IReadOnlyDictionary<string, string?> Parse(string file) =>
        EtcdSettingsFile.Parse(Encoding.UTF8.GetBytes(file), file.StartsWith('{') ? EtcdSettingsFormat.Json : EtcdSettingsFormat.Env);

    private async Task ImportAsync(string layer, string file)
    {
        var store = new EtcdSettingsStore(Client, Prefix + layer);
        await store.ApplyAsync(await store.PlanImportAsync(Parse(file), cancellationToken: Token), "ann", null, Token);
    }

    private static string ServersOf(IConfiguration root) =>
        string.Join(',', root.GetSection("Servers").Get<Server[]>()!.Select(static s => $"{s.Host} {s.Password} {s.Port}"));

    private Action<EtcdConfigurationSource> Layers(params string[] layers) => source =>
        (source.ConnectionString, source.LoadTimeout, source.Selections) =
            (Url, Patience, [.. layers.Select(layer => EtcdKeySelection.Prefix(Prefix + layer))]);

    private IConfigurationRoot Read(string appSettings, params string[] layers) => Over(appSettings, Layers(layers));

    /// <summary>As a host's builder does it, which lets a provider see the others.</summary>
    private ConfigurationManager Manage(string appSettings, string layer)
    {
        var root = new ConfigurationManager();
        root.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(appSettings))).AddEtcd(Layers(layer));
        Keep(ProviderOf(root));
        return root;
    }

    private IConfigurationRoot Over(string appSettings, Action<EtcdConfigurationSource> configure)
    {
        IConfigurationRoot root = new ConfigurationBuilder().AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(appSettings)))
            .AddEtcd(configure + (static source => source.LoadTimeout = Patience)).Build();
        Keep(ProviderOf(root));
        return root;
    }

    public sealed class Server
    {
        public string? Host { get; set; }

        public string? Password { get; set; }

        public int Port { get; set; } = 80;
    }
}
