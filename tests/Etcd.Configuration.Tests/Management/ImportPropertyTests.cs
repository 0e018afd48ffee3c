using System.Text;
using System.Text.Encodings.Web;
using Etcd.Configuration.Tests.Suites;
using Etcd.TestKit;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.FeatureManagement;

namespace Etcd.Configuration.Tests.Management;

/// <summary>
/// Goal: an imported file gives the same configuration as .NET's JSON provider, and an export in each format imports without a change.
/// Without pruning, that still holds for the file's lists and flags.
/// Method: random files with awkward names and values, each imported over the previous one.
/// </summary>
public sealed class ImportPropertyTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    private static readonly string[] EnvNames =
        ["Shop", "shop", "Limit", "0", "1", "01", "System.Text.Json", "a-b", "größe", "null", "export", "Shop:x", "c/one", "/"];
    private static readonly string[] AnyNames = [.. EnvNames, "", ":y", "a b", "a__b", "<<", "#", "\"", "@seed", "z@value", "😀", "\n", "~", "%2F", "~1"];
    private static readonly string[] Literals = ["true", "false", "null", "0", "-0", "1.50", "1E+400", "12345678901234567890123", "[]", "{}"];
    private static readonly Encoding[] Encodings = [new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode];

    private static readonly string[] Fragments =
    [
        "a", "n", "007", "true", "True", "null", "~", " ", "\t", "\n", "\r", "\r\n", "\uFEFF", "\u0085", "\u2028", "\u00A0", "\u001B", "é", "😀",
        "'", "\"", "\\", "#", "=", ": ", "- ", "${X}", "`", "//", "*", "{",
    ];

    protected override string Url => etcd.Url;

    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public async Task An_import_equals_the_file_and_an_export_round_trips()
    {
        Random random = Seeded.NewRandom();
        var store = new EtcdSettingsStore(Client, Prefix);
        IConfigurationRoot actual = Build(source => source.AddPrefix(Prefix).Optional = true);
        for (int round = 0; round < 60; round++)
        {
            bool fitsEnv = round % 2 == 0;
            Encoding encoding = Pick(random, Encodings);
            byte[] file = [.. encoding.Preamble, .. encoding.GetBytes(NewObject(random, fitsEnv ? EnvNames : AnyNames, 0))];
            IConfigurationRoot expected = new ConfigurationBuilder().AddJsonStream(new MemoryStream(file)).Build();

            if (!ValuesOf(expected).Any())
                continue;

            await store.ApplyAsync(await PlanAsync(file, EtcdSettingsFormat.Json), "test", null, Token);
            actual.Reload();
            Assert.Equal(ValuesOf(expected), ValuesOf(actual));

            IReadOnlyDictionary<string, string?> exported = await store.ExportAsync(Token);
            foreach (EtcdSettingsFormat format in Enum.GetValues<EtcdSettingsFormat>().Where(f => fitsEnv || f != EtcdSettingsFormat.Env))
            {
                byte[] export = Encoding.UTF8.GetBytes(EtcdSettingsFile.Format(exported, format));
                // A .env file cannot tell a list from an object with indexes, so its import may add markers.
                EtcdSettingChange[] changes =
                    [.. (await PlanAsync(export, format)).Changes.Where(change => format != EtcdSettingsFormat.Env || change.NewValue != "(whole list)")];
                Assert.True(changes is [], $"{string.Join('\n', changes)}\n{Encoding.UTF8.GetString(export)}");
                if (format == EtcdSettingsFormat.Json)
                    Assert.Equal(ValuesOf(expected), ValuesOf(new ConfigurationBuilder().AddJsonStream(new MemoryStream(export)).Build()));
            }
        }

        Task<EtcdSettingsPlan> PlanAsync(byte[] file, EtcdSettingsFormat format) =>
            store.PlanImportAsync(EtcdSettingsFile.Parse(file, format), prune: true, 0, Token);
    }

    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public async Task Over_any_other_file_each_list_and_flag_equals_the_file()
    {
        Random random = Seeded.NewRandom();
        var imported = new EtcdSettingsStore(Client, Prefix + "imported");
        var seeded = new EtcdSettingsStore(Client, Prefix + "seeded");
        IConfigurationRoot[] actuals = [.. new[] { imported, seeded }.Select(store => Build(source => source.AddPrefix(store.Prefix).Optional = true))];
        IReadOnlyDictionary<string, string?> previous = new Dictionary<string, string?>();
        for (int round = 0; round < 50; round++)
        {
            var file = new RandomSettingsFile(random);
            byte[] json = Encoding.UTF8.GetBytes(file.Json);
            IConfigurationRoot expected = new ConfigurationBuilder().AddJsonStream(new MemoryStream(json)).Build();
            // Without true and false, this JSON is YAML with the same texts.
            IReadOnlyDictionary<string, string?> settings =
                EtcdSettingsFile.Parse(json, round % 2 == 0 ? EtcdSettingsFormat.Json : EtcdSettingsFormat.Yaml);
            IReadOnlyDictionary<string, string?> before = await imported.ExportAsync(Token);

            await imported.ApplyAsync(await imported.PlanImportAsync(settings, false, 0, Token), "test", null, Token);
            await seeded.SeedAsync(EtcdSettingsFile.Merge([previous, settings]), "test", null, Token);
            previous = settings;

            foreach (IConfigurationRoot actual in actuals)
            {
                actual.Reload();
                foreach (string section in file.WholeSections)
                    Assert.Equal(ValuesOf(expected.GetSection(section)), ValuesOf(actual.GetSection(section)).Where(IsStored));
                foreach (string flag in file.Flags)
                    Assert.Equal((file.Json, flag, await IsEnabledAsync(expected, flag)), (file.Json, flag, await IsEnabledAsync(actual, flag)));
            }

            IReadOnlyDictionary<string, string?> after = await imported.ExportAsync(Token);
            // An empty list has no value of its own once it has children.
            Assert.All(before.Keys.Where(name => !file.Mentions(name) && !(before[name] is "" && expected.GetSection(name).Exists())), name => Assert.Equal(before[name], after.GetValueOrDefault(name)));
        }

        // The provider adds named entries to the list of flags, so that they win over other sources.
        static bool IsStored(string setting) => !setting.Contains(":ETCD-", StringComparison.Ordinal);
    }

    private static async Task<bool> IsEnabledAsync(IConfiguration configuration, string flag)
    {
        await using ServiceProvider services = new ServiceCollection().AddSingleton(configuration).AddFeatureManagement().Services.BuildServiceProvider();
        return await services.GetRequiredService<IFeatureManager>().IsEnabledAsync(flag);
    }

    // A null setting has no key. It reads as null all the same, but is not enumerated.
    private static IEnumerable<string> ValuesOf(IConfiguration configuration) => configuration.AsEnumerable()
        .Where(pair => pair.Value is not null).Select(pair => $"{pair.Key.ToUpperInvariant()}={pair.Value}").Order(StringComparer.Ordinal);

    private static T Pick<T>(Random random, T[] choices) => choices[random.Next(choices.Length)];

    private static string Quote(string text) => $"\"{JavaScriptEncoder.UnsafeRelaxedJsonEscaping.Encode(text)}\"";

    private static string NewObject(Random random, string[] names, int depth)
    {
        string[] properties =
        [
            .. random.GetItems(names, random.Next(1, 7)).Distinct(StringComparer.OrdinalIgnoreCase).Where(name => depth > 0 || name.Length > 0)
                .Select(name => $"{Quote(name)}: {NewValue(random, names, depth + 1)}"),
        ];
        string comma = Pick(random, [",", ",\r\n", ", // comment\n", " /* comment */ ,"]);
        return $"{{{string.Join(comma, properties)}{(properties.Length > 0 ? Pick(random, ["", comma]) : "")}}}";
    }

    private static string NewValue(Random random, string[] names, int depth) => random.Next(depth < 4 ? 6 : 4) switch
    {
        0 => Pick(random, Literals),
        4 => NewObject(random, names, depth),
        5 => $"[{string.Join(',', Enumerable.Range(0, random.Next(13)).Select(_ => NewValue(random, names, depth + 2)))}]",
        _ => Quote(string.Concat(random.GetItems(Fragments, random.Next(5)))),
    };
}
