using System.Text;
using Etcd.Server.Hosting.Flags;
using Etcd.TestKit.Processes;

namespace Etcd.Server.Tests.Hosting.Flags;

public sealed class BootstrapFlagsTests
{
    private const string Https = "--listen-peer-urls=https://127.0.0.1:1 --initial-advertise-peer-urls=https://a:1";
    private const string Joins = "--join-secret=hush-hush-hush-hush";

    [Theory]
    [InlineData("utf-8", " p;w\"ä ")]
    [InlineData("utf-8", " p;w\"ä \n")]
    [InlineData("utf-8", "\uFEFF p;w\"ä \r\n")]
    [InlineData("utf-16", "\uFEFF p;w\"ä \r\n")]
    public void A_password_file_loses_only_its_byte_order_mark_and_line_break(string encoding, string text) =>
        Assert.Equal(" p;w\"ä ", FromFile(Encoding.GetEncoding(encoding).GetBytes(text)).InitialRootPassword!.Value);

    [Theory]
    [InlineData("\r\n", "1 to 72 bytes")]
    [InlineData("päss", "is neither UTF-8 nor UTF-16 with a byte order mark")]
    public void An_unusable_password_file_is_refused(string text, string error) =>
        Assert.EndsWith(error, Assert.Throws<FlagException>(() => FromFile(Encoding.Latin1.GetBytes(text))).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("ETCD_INITIAL_ROOT_PASSWORD")]
    [InlineData("ETCD_INITIAL_ROOT_PASSWORD_FILE")]
    public void An_empty_variable_does_not_mean_anonymous_access(string variable) =>
        Assert.Throws<FlagException>(() => ServerFlags.Parse([], new Dictionary<string, string> { [variable] = "" }));

    [Theory]
    [InlineData("--auto-bootstrap", "needs --join-secret-file")]
    [InlineData($"--auto-bootstrap {Https} --peer-auto-tls", "needs --join-secret-file")]
    [InlineData($"--auto-bootstrap {Https} {Joins} --wal-dir=w", "--wal-dir")]
    [InlineData($"--auto-bootstrap {Https} {Joins} --discovery-srv=a.test", "not from discovery")]
    [InlineData(Joins, "needs https peer URLs")]
    [InlineData($"{Https} {Joins} --initial-cluster=default=https://a:1,b=http://b:1", "but got http://b:1")]
    [InlineData($"{Https} {Joins} --peer-auto-tls", "mutually exclusive")]
    [InlineData($"{Https} {Joins} --join-secret-file=f", "mutually exclusive")]
    [InlineData($"{Https} --join-secret=hush", "at least 16")]
    [InlineData($"--initial-root-password={Joins}{Joins}{Joins}", "1 to 72 bytes")]
    [InlineData("--initial-root-password-file=missing", "--initial-root-password-file: ")]
    [InlineData("--managed-users=", "needs an initial root password")]
    [InlineData("--managed-token-users=a", "needs --managed-users")]
    [InlineData("--managed-users=a:read:", "expected USER:read:PREFIX")]
    [InlineData("--managed-users=a:all:x", "expected USER:read:PREFIX")]
    [InlineData("--managed-users=root:read:x", "is not root")]
    [InlineData("--managed-users=a-b:read:x", "ETCD_MANAGED_PASSWORD_A_B must have")]
    public void Mistakes_are_refused_without_quoting_a_secret(string flags, string error)
    {
        string message = Assert.Throws<FlagException>(() => Parse(flags.Split(' '))).Message;
        Assert.Contains(error, message, StringComparison.Ordinal);
        Assert.DoesNotContain("hush", message, StringComparison.Ordinal);
    }

    [Fact]
    public void Printed_settings_have_no_secrets()
    {
        ServerOptions options = Parse($"{Https} {Joins} --initial-root-password=hush".Split(' '));
        Assert.DoesNotContain("hush", options + string.Join(' ', EffectiveSettings.Of(options, "")), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", null)]
    [InlineData("new", null)]
    [InlineData("old", "old")]
    public void A_previous_password_counts_if_it_differs_and_its_user_is_declared(string given, string? expected)
    {
        FlagSet<ServerOptions>.Result parsed = ServerFlags.Parse(
            ["--initial-root-password=hush", "--managed-users=a-b:read:x"],
            new Dictionary<string, string>
            {
                ["ETCD_MANAGED_PASSWORD_A_B"] = "new",
                ["ETCD_MANAGED_PREVIOUS_PASSWORD_A_B"] = given,
                ["ETCD_MANAGED_PASSWORD_AB"] = given,
            });
        Assert.Equal(expected, Assert.Single(parsed.Options.ManagedUsers!).PreviousPassword?.Value);
        Assert.Equal(["unrecognized environment variable ETCD_MANAGED_PASSWORD_AB"], parsed.Warnings);
    }

    [Theory]
    [InlineData("ETCD_MANAGED_PREVIOUS_PASSWORD_AP")]
    [InlineData("ETCD_MANAGED_PREV_PASSWORD_APP")]
    public void A_misspelled_previous_password_is_refused(string variable)
    {
        Dictionary<string, string> environment = new() { ["ETCD_MANAGED_PASSWORD_APP"] = "new", [variable] = "old" };
        FlagException refusal = Assert.Throws<FlagException>(() => ServerFlags.Parse(["--initial-root-password=pw", "--managed-users=app:read:x"], environment));
        Assert.StartsWith(variable, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("app:read:https://bob@example.test/")]
    [InlineData("app:read:cache/https://host/search?")]
    public void A_prefix_that_looks_like_a_url_is_kept(string grant) =>
        Assert.Equal(grant, ServerFlags.Flags.Parse(new(), [$"--managed-users={grant}"], new Dictionary<string, string>()).Options.ManagedUserGrants);

    [Theory]
    [InlineData("user:hush@collector:4317")]
    [InlineData("https://hush@a,http://user:hush@b:1")]
    public void Credentials_in_a_url_are_refused_and_not_shown(string url) => Assert.Equal(
        "invalid value for flag -distributed-tracing-address: a URL must not contain credentials or a query",
        Assert.Throws<FlagException>(() => ServerFlags.Parse([$"--distributed-tracing-address={url}"], new Dictionary<string, string>())).Message);

    [Theory]
    [InlineData("")]
    [InlineData("#hush")]
    [InlineData("!hush")]
    [InlineData("&hush")]
    public void A_root_password_that_yaml_reads_as_empty_is_refused(string password)
    {
        using var folder = new TempFolder();
        string[] arguments = ["--config-file", folder.Write("etcd.yml", $"initial-root-password: {password}\n")];
        FlagException refusal = Assert.Throws<FlagException>(() => ServerFlags.Parse(arguments, new Dictionary<string, string>()));
        Assert.Contains("password", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--data-dir=/var/lib/etcd@1")]
    [InlineData(@"--data-dir=C:\etcd@1")]
    [InlineData("--archive=s3://bucket/ann@example.test")]
    [InlineData("--advertise-client-urls=http://[::1]:1,http://a:1,unix://etcd@1:0")]
    [InlineData("--initial-cluster=a@x=http://a:1,b@x=http://b:1")]
    [InlineData("--peer-cert-allowed-cn=system:node@a")]
    [InlineData("--join-secret-file=join-secret")]
    public void A_value_that_only_resembles_a_secret_is_accepted_and_shown(string flag)
    {
        string[] arguments = [flag, "-join-secret", "--name=a", "--initial-root-password=http://u:p@h", "--pre-vote"];
        Assert.Equal(4, ServerFlags.Flags.Parse(new(), arguments, new Dictionary<string, string>()).Set.Count);
        Assert.Equal([flag, "-join-secret", "***", "--initial-root-password=***", "--pre-vote"], ServerFlags.Flags.Redact(arguments));
    }

    [Theory]
    [InlineData("--user-limits", "ann@example.test:watches=1,bob@example.test:watches=2")]
    [InlineData("--managed-users", "ann:read:orders/")]
    [InlineData("--managed-token-users", "ann")]
    [InlineData("--auth-issuers", """{"issuers":[]}""")]
    public void A_value_that_names_users_is_accepted_but_not_shown(string flag, string value)
    {
        Assert.Single(ServerFlags.Flags.Parse(new(), [flag, value], new Dictionary<string, string>()).Set);
        Assert.Equal([flag, "***"], ServerFlags.Flags.Redact([flag, value]));
    }

    private static ServerOptions Parse(params string[] flags) => ServerFlags.Parse(flags, new Dictionary<string, string>()).Options;

    private static ServerOptions FromFile(byte[] content)
    {
        using var folder = new TempFolder();
        File.WriteAllBytes(folder.File("password"), content);
        return Parse("--initial-root-password-file", folder.File("password"));
    }
}
