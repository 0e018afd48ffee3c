using System.Text;

namespace Etcd.Configuration.Tests;

/// <summary>Goal: settings files are read as people write them, and neither errors nor diffs reveal secrets.</summary>
public sealed class SettingsFileTests
{
    [Theory]
    [InlineData("\uFEFF# comment\r\n\r\n  export A__B = two words  # comment\r\n", "two words")]
    [InlineData("A:B=#fff", "#fff")]
    [InlineData("A__B= # comment", "")]
    [InlineData("A__B=Host=h;Name=it's;${X}", "Host=h;Name=it's;${X}")]
    [InlineData(@"A__B='C:\new # x' # comment", @"C:\new # x")]
    [InlineData("A__B=\"1\\n2\r\n\\\"3\\d\"", "1\n2\n\"3\\d")]
    [InlineData("A__B=1\ra__b=2", "2")]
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
    [InlineData("a.yml", "A: 1\nA: hunter2", "line 2")]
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
    [InlineData("config/Db/Password", "x", true)]
    [InlineData("ConnectionStrings:Shop", "x", true)]
    [InlineData("Jwt:Keys:0", "x", true)]
    [InlineData("DB_PASS", "x", true)]
    [InlineData("Db", "Host=h;Pwd=x", true)]
    [InlineData("Cache", "redis://:x@host", true)]
    [InlineData("app.json", """{"ClientSecret": "x"}""", true)]
    [InlineData("Auth:TokenLifetime", "00:05:00", false)]
    [InlineData("Proxy:Bypass", "https://host:443/a@b", false)]
    [InlineData("Shop:Price", "12", false)]
    public void Secrets_are_recognized_by_name_or_value(string name, string value, bool isSecret) =>
        Assert.Equal(isSecret, EtcdSecrets.LooksSecret(name, value));
}
