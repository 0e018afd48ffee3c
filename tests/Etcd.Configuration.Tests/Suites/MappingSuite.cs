using System.Text;
using Etcd.TestKit;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Configuration.Tests.Suites;

/// <summary>Goal: which keys are which settings, and what their values are.</summary>
public abstract class MappingSuite : ConfigurationSuite
{
    [Fact]
    public async Task A_key_is_a_setting_without_the_prefix_and_with_colons()
    {
        await PutAsync("Color", "blue");
        await PutAsync("Logging/LogLevel/Default", "Debug");

        IConfigurationRoot root = Build(source => source.AddPrefix(Prefix));

        Assert.Equal("blue", root["color"]);
        Assert.Equal("Debug", root.GetSection("Logging:LogLevel")["Default"]);
        Assert.Equal(["Color", "Logging"], root.GetChildren().Select(child => child.Key));
    }

    [Fact]
    public async Task A_later_prefix_overrides_an_earlier_one()
    {
        await PutAsync("common/Color", "blue");
        await PutAsync("common/Size", "1");
        await PutAsync("orders/color", "red");

        IConfigurationRoot root = Build(source => source.AddPrefix(Prefix + "common/").AddPrefix(Prefix + "orders/"));
        Assert.Equal(("red", "1"), (root["Color"], root["Size"]));

        root = Build(source => source.AddPrefix(Prefix + "orders/").AddPrefix(Prefix + "common/"));
        Assert.Equal(("blue", "1"), (root["Color"], root["Size"]));
    }

    [Fact]
    public async Task A_prefix_may_lie_in_another_one()
    {
        await PutAsync("Color", "blue");
        await PutAsync("orders/Color", "red");

        IConfigurationRoot root = Build(source => source.AddPrefix(Prefix).AddPrefix(Prefix + "orders/"));

        Assert.Equal(("red", "red"), (root["Color"], root["orders:Color"]));
    }

    [Fact]
    public async Task A_prefix_is_a_folder()
    {
        await PutAsync("app/Color", "blue");
        await PutAsync("application/Color", "red");
        await PutAsync("app", "white");

        IConfigurationRoot root = Build(source => source.AddPrefix(Prefix + "app"));

        Assert.Equal([new("Color", "blue")], root.AsEnumerable());
    }

    [Fact]
    public async Task A_section_name_is_prepended_to_the_settings()
    {
        await PutAsync("flags/Beta", "true");

        IConfigurationRoot root = Build(source => source.AddPrefix(Prefix + "flags/", section: "Features:Flags"));

        Assert.Equal("true", root["Features:Flags:Beta"]);
    }

    [Fact]
    public async Task A_whole_document_can_be_one_key()
    {
        await PutAsync("appsettings.json", """{ "Logging": { "LogLevel": { "Default": "Debug" } }, "Hosts": ["a", "b"] }""");
        await PutAsync("Color", "blue");

        IConfigurationRoot root = Build(source => source
            .AddKey(Prefix + "appsettings.json", EtcdValueFormat.Json)
            .AddKey(Prefix + "Color")
            .AddKey(Prefix + "Color", section: "Paint:Color"));

        Assert.Equal("Debug", root["Logging:LogLevel:Default"]);
        Assert.Equal(["a", "b"], root.GetSection("Hosts").Get<string[]>() ?? []);
        Assert.Equal(("blue", "blue"), (root["Color"], root["Paint:Color"]));
    }

    [Fact]
    public async Task A_key_extension_can_select_the_value_format()
    {
        await PutAsync("Window.json", """{ "Width": 800 }""");
        await PutAsync("Paint.yml", "Color: blue\nShades: [1, 2]");
        await PutAsync("Name", "{ x");

        IConfigurationRoot root = Build(source => source.AddPrefix(Prefix, EtcdValueFormat.ByExtension));

        Assert.Equal(("800", "blue", "2", "{ x"), (root["Window:Width"], root["Paint:Color"], root["Paint:Shades:1"], root["Name"]));
    }

    [Fact]
    public async Task The_newer_of_two_keys_for_one_setting_wins_and_is_reported()
    {
        await PutAsync("color", "new by name, old by revision");
        await PutAsync("Color", "blue");
        var log = new FakeLogCollector();

        IConfigurationRoot root = Build(source =>
        {
            source.AddPrefix(Prefix);
            source.LoggerFactory = log.Factory;
        });

        Assert.Equal("blue", root["color"]);
        string line = Assert.Single(log.Warnings);
        Assert.Contains(Prefix + "Color and " + Prefix + "color both set", line, StringComparison.Ordinal);
    }

    /// <summary>Method: the same bytes, as a key and as a file of .NET's own provider.</summary>
    [Fact]
    public async Task Files_in_keys_give_the_settings_that_they_give_as_files()
    {
        const string Json = "{ // comment\n \"Color\": \"gr\u00fcn\", /* more */ \"Sizes\": [1, 2.50,], \"None\": null, \"Empty\": {}, }\n";
        string folder = Directory.CreateTempSubdirectory("etcd-files-").FullName;
        string[] texts = ["5", "5\n", "gr\u00fcn\n", "two\nlines\n\n", "\n", ""];
        int count = 0;
        foreach (Encoding encoding in new[] { new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode, Encoding.UTF32 })
        {
            byte[] Save(string text) => [.. encoding.Preamble, .. encoding.GetBytes(text)];
            foreach (string json in new[] { Json, Json.ReplaceLineEndings("\r\n") })
            {
                byte[] file = Save(json);
                await PutAsync("app.json", file);
                IConfigurationRoot expected = new ConfigurationBuilder().AddJsonStream(new MemoryStream(file)).Build();
                Assert.Equal(expected.AsEnumerable(), Build(source => source.AddKey(Prefix + "app.json", EtcdValueFormat.Json)).AsEnumerable());
            }

            foreach (string text in texts.Where(text => text.Length != 0 || encoding is UTF8Encoding))
            {
                // .NET's provider trims only the platform's own line ending.
                byte[] file = Save(text.ReplaceLineEndings());
                await PutAsync($"files/{++count}", file);
                await File.WriteAllBytesAsync(Path.Combine(folder, $"{count}"), file, Token);
            }
        }

        IConfigurationRoot files = new ConfigurationBuilder().AddKeyPerFile(folder).Build();
        Assert.Equal(files.AsEnumerable(), Build(source => source.AddPrefix(Prefix + "files/")).AsEnumerable());
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task A_trailing_newline_is_trimmed_from_a_value()
    {
        await PutAsync("Limit", "5\n");
        await PutAsync("Name", "blue\r\n");

        IConfigurationRoot root = Build(source => source.AddPrefix(Prefix));

        Assert.Equal((5, "5", "blue"), (root.GetValue<int>("Limit"), root["Limit"], root["Name"]));
    }

    [Fact]
    public async Task A_named_document_may_be_a_list_but_not_a_scalar()
    {
        await PutAsync("Hosts.json", """["a", "b"]""");
        IConfigurationRoot root = Build(source => source
            .AddPrefix(Prefix, EtcdValueFormat.ByExtension)
            .AddKey(Prefix + "Hosts.json", EtcdValueFormat.Json, section: "Nodes"));
        Assert.Equal(("a", "b"), (root["Hosts:0"], root["Nodes:1"]));

        foreach (string wrong in new[] { "null", "42" })
        {
            await PutAsync("Hosts.json", wrong);
            Assert.False(await ProviderOf(root).ReloadAsync(Token));
            Assert.Equal(("a", "b"), (root["Hosts:0"], root["Nodes:1"]));
            Assert.Contains("an object or a list with settings is expected", ProviderOf(root).Status.Problem?.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Names_can_be_changed_and_left_out_and_separated_otherwise()
    {
        await PutAsync("db--host", "here");
        await PutAsync("secret--key", "hidden");

        IConfigurationRoot root = Build(source =>
        {
            source.AddPrefix(Prefix + "db");
            source.AddPrefix(Prefix + "secret");
            source.KeyDelimiter = "--";
            source.MapName = name => name == "key" ? null : "Database:" + name;
        });

        Assert.Equal([new("Database:host", "here")], root.AsEnumerable().Where(pair => pair.Value is not null));
    }

    [Fact]
    public async Task A_custom_parser_reads_values()
    {
        await PutAsync("Db", "host=a;port=1");

        IConfigurationRoot root = Build(source => source.Selections.Add(EtcdKeySelection.Prefix(Prefix) with
        {
            Parser = item => item.Value.ToString().Split(';').Select(pair => pair.Split('=')).Select(pair => KeyValuePair.Create(pair[0], (string?)pair[1])),
        }));

        Assert.Equal(("a", "1"), (root["Db:host"], root["Db:port"]));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Keys_beyond_the_first_page_are_loaded()
    {
        const int Count = 2500;
        for (int i = 0; i < Count; i += 100)
        {
            await PutTogetherAsync([.. Enumerable.Range(i, 100).Select(n => ($"n{n}", $"{n}"))]);
        }

        IConfigurationRoot root = Build(source => source.AddPrefix(Prefix));

        Assert.Equal(Count, root.AsEnumerable().Count());
        Assert.Equal($"{Count - 1}", root[$"n{Count - 1}"]);
    }

    [Theory]
    [InlineData(EtcdValueFormat.Raw, new byte[] { 0x61, 0xc3 }, "the value is neither UTF-8 nor UTF-16 with a byte order mark")]
    [InlineData(EtcdValueFormat.Raw, new byte[] { 0xff, 0xfe, 0x00, 0xd8 }, "the value is neither UTF-8 nor UTF-16 with a byte order mark")]
    [InlineData(EtcdValueFormat.Json, new byte[] { 0x7b, 0x78 }, "it is not valid JSON at line 1, byte 2")]
    [InlineData(EtcdValueFormat.Json, new byte[] { 0x22, 0xff, 0x22 }, "the value is neither UTF-8 nor UTF-16 with a byte order mark")]
    [InlineData(EtcdValueFormat.Yaml, new byte[] { 0x5b, 0x78 }, "it is not valid YAML at line")]
    public async Task A_value_that_cannot_be_read_is_named_and_not_shown(EtcdValueFormat format, byte[] value, string why)
    {
        await PutAsync("fine", "1");
        long revision = await PutAsync("wrong", value);

        EtcdConfigurationException e = Assert.Throws<EtcdConfigurationException>(() => Build(source => source.AddPrefix(Prefix, format)));

        Assert.Contains($"The key '{Prefix}wrong' at revision {revision} is not a valid setting: {why}", e.Message, StringComparison.Ordinal);
        Assert.Equal(Prefix + "wrong", e.Key);
    }

    /// <summary>What is logged is all of the exception, with its causes.</summary>
    [Theory]
    [InlineData(EtcdValueFormat.Json, false)]
    [InlineData(EtcdValueFormat.Yaml, false)]
    [InlineData(EtcdValueFormat.Raw, true)]
    public async Task No_exception_shows_a_value(EtcdValueFormat format, bool hasParser)
    {
        const string Secret = "hunter2";
        await PutAsync("wrong", $"{{ \"a\": *{Secret} }}");
        EtcdKeySelection selection = EtcdKeySelection.Prefix(Prefix, format) with
        {
            Parser = hasParser ? item => throw new FormatException($"'{item.Value}' is no number") : null,
        };

        EtcdConfigurationException e = Assert.Throws<EtcdConfigurationException>(() => Build(source => source.Selections.Add(selection)));

        Assert.Contains("is not a valid setting", e.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, e.ToString(), StringComparison.Ordinal);
    }
}
