using System.IO.Compression;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Installations;

/// <summary>
/// Goal: whoever has nothing but the archive gets a server that runs as a service, and keeps its data over upgrades. Method: the archive is built, and the
/// steps of its README are done in a folder that stands for the machine's root. The native executables take minutes:
/// <c>dotnet test tests/Etcd.Executable.Tests -p:RunSettingsFilePath= --filter ArchiveTests</c>.
/// </summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
[Needs("bash", "gcc", "tar", "install")]
public sealed partial class ArchiveTests(ServerArchive archive) : IClassFixture<ServerArchive>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Tarball_contains_the_programs_and_a_systemd_unit()
    {
        await using InstalledMachine machine = await InstallAsync();

        Assert.Equal(
            ["LICENSE", "NOTICE", "README.md", "etcd", "etcd.service", "etcd.yaml", "etcdctl", "etcdutl", "third-party-notices"], machine.Content);
        Assert.StartsWith("etcd Version: 3.7", await machine.RunAsync("etcd", "--version"), StringComparison.Ordinal);
        Assert.StartsWith("Usage:\n\n  etcd [flags]\n", await machine.RunAsync("etcd", "--help"), StringComparison.Ordinal);
        Assert.StartsWith("etcdctl version: 3.7", await machine.RunAsync("etcdctl", "version"), StringComparison.Ordinal);
        Assert.StartsWith("etcdutl version: 3.7", await machine.RunAsync("etcdutl", "version"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("etcd", "YamlDotNet")]
    [InlineData("etcdctl", "Polly.Core")]
    [InlineData("etcdutl", "Google.Protobuf")]
    public async Task Tarball_contains_the_library_and_runtime_licenses(string program, string library)
    {
        await using InstalledMachine machine = await InstallAsync();

        var notices = new ThirdPartyNotices(machine.ReadUnpacked($"third-party-notices/{program}.txt"));

        Assert.Contains("SOFTWARE IS PROVIDED", notices.Of(library), StringComparison.Ordinal);
        string runtime = notices.Of($"Microsoft.NETCore.App.Runtime.NativeAOT.{RuntimeInformation.RuntimeIdentifier}");
        Assert.Contains("Copyright (c) .NET Foundation and Contributors", runtime, StringComparison.Ordinal);
        Assert.Contains("License notice for", runtime, StringComparison.Ordinal);
    }

    [Fact]
    [Needs("systemd-analyze")]
    public async Task Systemd_accepts_its_unit()
    {
        await using InstalledMachine machine = await InstallAsync();

        Assert.Equal("", await machine.VerifyUnitAsync());
    }

    [Fact]
    public async Task The_steps_of_its_readme_install_start_and_upgrade_a_server_that_keeps_its_data()
    {
        await using InstalledMachine machine = await InstallAsync();
        await machine.FollowAsync("Start");
        int first = machine.Server!.Id;
        Assert.Equal("OK\n", await machine.RunAsync("etcdctl", "put", "greeting", "hello"));

        await machine.FollowAsync("Upgrade");

        Assert.NotEqual(first, machine.Server!.Id);
        Assert.Equal("greeting\nhello\n", await machine.RunAsync("etcdctl", "get", "greeting"));
        await machine.RunAsync("etcdctl", "snapshot", "save", "after.db");
        using var status = JsonDocument.Parse(await machine.RunAsync("etcdutl", "snapshot", "status", "after.db", "-w", "json"));
        Assert.Equal((2, 1), (status.RootElement.GetProperty("revision").GetInt32(), status.RootElement.GetProperty("totalKey").GetInt32()));
        await machine.StopAsync();
    }

    /// <summary>The folder is shared with the tests of the server, which say what is in it.</summary>
    [Fact]
    public async Task An_upgrade_from_an_earlier_version_finds_everything()
    {
        await using InstalledMachine machine = await InstallAsync();
        await ZipFile.ExtractToDirectoryAsync(
            Path.Combine(Repository.Root, "tests/Etcd.Server.Tests/testdata/folders/89f29ba.zip"), machine.Place("/var/lib/etcd/default"), Token);

        await machine.StartAsync();

        string[] user = ["--user", "root:pw"];
        using var status = JsonDocument.Parse(await machine.RunAsync("etcdctl", [.. user, "endpoint", "status", "-w", "json"]));
        Assert.Equal(12433, status.RootElement[0].GetProperty("Status").GetProperty("header").GetProperty("revision").GetInt64());
        Assert.EndsWith(
            "\"Count\" : 2575\n", await machine.RunAsync("etcdctl", [.. user, "get", "", "--prefix", "--count-only", "-w", "fields"]), StringComparison.Ordinal);
        Assert.Equal("root\nu\n", await machine.RunAsync("etcdctl", [.. user, "user", "list"]));
        await machine.StopAsync();
    }

    [Fact]
    public async Task Every_line_of_the_configuration_works_when_it_is_switched_on()
    {
        await using InstalledMachine machine = await InstallAsync();
        using var authority = new TestCa();
        TestCertificate server = authority.Issue("server", ["127.0.0.1"], ["localhost"]);
        File.Copy(server.File, machine.Place("/etc/etcd/server.pem"));
        File.Copy(server.Key, machine.Place("/etc/etcd/server.key"));
        File.Copy(authority.File, machine.Place("/etc/etcd/ca.pem"));
        machine.Configure(text => SwitchedOff().Replace(text, "").Replace("http:", "https:", StringComparison.Ordinal));

        await machine.StartAsync();

        Dictionary<string, string> settings = machine.ReadSettings();
        // The server's log has each setting that is in force, but not the log's own.
        Assert.True(settings.Remove("log-level"));
        using var inForce = JsonDocument.Parse(machine.Server!.Lines.Single(line => line.Contains("starting an etcd server", StringComparison.Ordinal)));
        Assert.Equal(settings, settings.ToDictionary(setting => setting.Key, setting => Text(inForce.RootElement.GetProperty(setting.Key))));
        machine.Endpoint = machine.Url(2379, "https");
        TestCertificate client = authority.Issue("client");
        string[] access = ["--cacert", authority.File, "--cert", client.File, "--key", client.Key];
        Assert.Equal("OK\n", await machine.RunAsync("etcdctl", [.. access, "put", "greeting", "hello"]));
        Assert.NotEqual(0, (await CapturedProcess.RunAsync(
            machine.Place("/usr/local/bin/etcdctl"), ["--endpoints", machine.Endpoint, "--cacert", authority.File, "get", "greeting"], cancellation: Token)).ExitCode);
        await machine.StopAsync();
    }

    /// <summary>The "#" before a setting, or before a line of its section. Comments have one space after it.</summary>
    [GeneratedRegex("^#(?=[a-z]|  )", RegexOptions.Multiline)]
    private static partial Regex SwitchedOff();

    private static string Text(JsonElement setting) =>
        setting.ValueKind == JsonValueKind.Array ? string.Join(',', setting.EnumerateArray()) : setting.ToString();

    private Task<InstalledMachine> InstallAsync()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "the archive is for Linux");
        return InstalledMachine.InstallAsync(archive.File);
    }
}
