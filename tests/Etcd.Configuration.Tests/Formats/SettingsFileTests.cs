using System.Text;

namespace Etcd.Configuration.Tests.Formats;

/// <summary>Goal: settings files are read as people write them, and errors reveal no secrets, and exports mean the same to other readers.</summary>
public sealed class SettingsFileTests
{
    [Theory]
    [InlineData("\uFEFF# comment\r\n\r\n  export A__B = two words  # comment\r\n", "two words")]
    [InlineData("A:B=#fff", "#fff")]
    [InlineData("A__B= # comment", "")]
    [InlineData("A__B=Host=h;Name=it's;${X}", "Host=h;Name=it's;${X}")]
    [InlineData(@"A__B='C:\new # x' # comment", @"C:\new # x")]
    [InlineData("A__B=\"1\\n2\r\n\\\"3\\d\"", "1\n2\n\"3\\d")]
    [InlineData("A__B=1\rA__B=2", "2")]
    public void An_env_file_is_read(string text, string value) =>
        Assert.Equal(new("A:B", value), Assert.Single(EtcdSettingsFile.Parse(Encoding.UTF8.GetBytes(text), EtcdSettingsFormat.Env)));

    [Theory]
    [InlineData(".env", "A=1\nhunter2", "line 2")]
    [InlineData(".env.production", "A=\"hunter2\nB=1", "line 1")]
    [InlineData("a.env", "A='x'hunter2", "line 1")]
    [InlineData("a.env", " \n", "empty")]
    [InlineData("a.env.JSON", "{\n\"A\": hunter2}", "JSON at line 2")]
    [InlineData("a.json", "{\0}\0", "UTF-8")]
    [InlineData("a.json", """{"A": 1, "a": "hunter2"}""", "twice")]
    [InlineData("a.json", """{"": {"A": "hunter2"}}""", "without a name")]
    [InlineData("a.yml", "A: 1\nA: hunter2", "the key 'A' twice, at lines 1 and 2")]
    [InlineData("a.yml", "A: [{B: 1}, {B: 1, C: B, 'B': hunter2}]", "the key 'B' twice")]
    [InlineData("a.yml", "A: 1\na: hunter2", "'a' twice (names ignore case)")]
    [InlineData("a.env", "a=1\nA=hunter2", "twice, as 'a' and 'A'")]
    [InlineData("a.env", "A__B=1\nA:B=hunter2", "twice, as 'A__B' and 'A:B'")]
    [InlineData("a.yml", "A: 1\npassword: !secret hunter2", "tag '!secret' at line 2")]
    [InlineData("a.yml", "A: !Join [hunter2]", "tag '!Join'")]
    [InlineData("a.yml", "!key A: hunter2", "tag '!key'")]
    [InlineData("a.yml", "A: !!set {hunter2}", "tag '!!set'")]
    [InlineData("a.yml", "password: !hunter2\n", "line 1 starts with '!'")]
    [InlineData("a.yml", "A: 1\n---\nB: hunter2\n---\n", "several YAML documents")]
    [InlineData("a.yaml", "A: [hunter2\nB: 1", "not valid YAML")]
    [InlineData("a.yaml", "A:\n\tB: hunter2", "line 2 is indented with a tab")]
    [InlineData("a.yaml", "A=hunter2", "single value")]
    public void An_invalid_file_is_refused_without_its_values(string name, string text, string reason)
    {
        EtcdConfigurationException refusal = Assert.Throws<EtcdConfigurationException>(
            () => EtcdSettingsFile.Parse(Encoding.UTF8.GetBytes(text), EtcdSettingsFile.FormatOf(name)!.Value));

        Assert.Contains(reason, refusal.Message);
        Assert.DoesNotContain("hunter2", refusal.ToString());
    }

    [Theory]
    [InlineData("a b")]
    [InlineData("a__b")]
    [InlineData("a_:b")]
    public void A_name_that_would_not_read_back_is_not_written_to_an_env_file(string name) => Assert.Throws<EtcdConfigurationException>(
        () => EtcdSettingsFile.Format(new Dictionary<string, string?> { [name] = "1" }, EtcdSettingsFormat.Env));

    [Theory]
    [InlineData("A: 1\n---", "1")]
    [InlineData("---\r\nA: 1\r\n---\r\n# end\r\n", "1")]
    [InlineData("---\n---\nA: 1\n...\n", "1")]
    [InlineData("A: !!str null", "null")]
    [InlineData("--- !!map\nA: !!int 1", "1")]
    [InlineData("A: !!binary aGk=", "aGk=")]
    [InlineData("A: '!secret x'", "!secret x")]
    public void A_yaml_file_is_read(string text, string value) =>
        Assert.Equal(new("A", value), Assert.Single(EtcdSettingsFile.Parse(Encoding.UTF8.GetBytes(text), EtcdSettingsFormat.Yaml)));

    [Theory]
    [InlineData("NO")]
    [InlineData("y")]
    [InlineData("Off")]
    [InlineData("TRUE")]
    [InlineData("010")]
    [InlineData("0x1F")]
    [InlineData("1_000")]
    [InlineData("1e3")]
    [InlineData("1.10")]
    [InlineData("-0")]
    [InlineData("2026-01-02")]
    [InlineData("12:30")]
    [InlineData("9007199254740993")]
    [InlineData("0.12345678901234567891")]
    public void Text_that_other_readers_would_alter_is_exported_in_quotes(string text)
    {
        Assert.Equal($"A: \"{text}\"\n", Export("A", text, EtcdSettingsFormat.Yaml));
        Assert.Equal($"{{\n  \"A\": \"{text}\"\n}}\n", Export("A", text, EtcdSettingsFormat.Json));
    }

    [Theory]
    [InlineData("on", "1.5", "\"on\": 1.5\n")]
    [InlineData("404", "-12", "\"404\": -12\n")]
    [InlineData("true", "true", "\"true\": true\n")]
    [InlineData("Note", "north", "Note: north\n")]
    public void Yaml_keys_stay_text_and_plain_values_stay_plain(string name, string value, string yaml) =>
        Assert.Equal(yaml, Export(name, value, EtcdSettingsFormat.Yaml));

    [Theory]
    [InlineData("""{"A": [1], "B": {"x": 1}}""", "B__y=2", "A:0=1 B:x=1 B:y=2")]
    [InlineData("""{"A": [1, 2]}""", "A__0=3", "A:0=3")]
    [InlineData("""{"A": [{"x": 1, "y": 2}, 3]}""", "A__0__x=4", "A:0:x=4 A:0:y=2 A:1=3")]
    [InlineData("""{"FeatureManagement": {"B": true}}""", "FeatureManagement__B__EnabledFor__0__Name=N", "FeatureManagement:B:EnabledFor:0:Name=N")]
    public void Merged_files_replace_lists_and_flags_whole(string json, string env, string expected)
    {
        IReadOnlyDictionary<string, string?> merged = EtcdSettingsFile.Merge(
        [
            EtcdSettingsFile.Parse(Encoding.UTF8.GetBytes(json), EtcdSettingsFormat.Json),
            EtcdSettingsFile.Parse(Encoding.UTF8.GetBytes(env), EtcdSettingsFormat.Env),
        ]);

        Assert.Equal(expected.Split(' '), merged.Select(pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal));
    }

    private static string Export(string name, string value, EtcdSettingsFormat format) =>
        EtcdSettingsFile.Format(new Dictionary<string, string?> { [name] = value }, format);
}
