using System.Net;
using System.Net.Sockets;
using Etcd.Ctl;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Connection;

/// <summary>Goal: endpoints may be written as etcd's documentation writes them. Method: a member in this process.</summary>
public sealed class EndpointTests
{
    private const string Bash = "/bin/bash";

    [Theory]
    [InlineData(":PORT")]
    [InlineData("http://:PORT")]
    [InlineData("localhost:PORT")]
    [InlineData("127.0.0.1:PORT, :PORT")]
    public async Task Without_a_host_it_is_this_machine(string form)
    {
        await using CtlTestMember member = await CtlTestMember.StartAsync();
        string endpoints = form.Replace("PORT", member.Endpoint.Split(':')[1], StringComparison.Ordinal);
        Assert.Equal(new CommandResult(0, "OK\n", ""), await Ctl.RunAsync("--endpoints", endpoints, "put", "a", "1"));
    }

    [Theory]
    [InlineData("put a 1 --dial-timeout=0 --keepalive-time=0 --keepalive-timeout=0 --max-request-bytes=0 --max-recv-bytes=0", 0)]
    [InlineData("put a 1 --command-timeout=0", 1)]
    [InlineData("user list --command-timeout=0", 0)]
    [InlineData("lease list --command-timeout=0", 0)]
    public async Task Zero_means_what_it_does_in_etcd(string command, int exitCode)
    {
        await using CtlTestMember member = await CtlTestMember.StartAsync();
        CommandResult result = await Ctl.RunAsync(["--endpoints", member.Endpoint, .. command.Split(' ')]);
        Assert.True(result.ExitCode == exitCode, result.ToString());
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Without_a_dial_timeout_a_silent_endpoint_is_still_passed_over()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await using CtlTestMember member = await CtlTestMember.StartAsync();
        CommandResult result = await Ctl.RunAsync(
            $"--endpoints={silent.LocalEndpoint},{member.Endpoint}", "--dial-timeout=0", "--command-timeout=1m", "put", "a", "1");
        Assert.True(result.ExitCode == 0, result.ToString());
    }

    [Fact]
    public async Task Untrusted_server_certificate_is_rejected_with_a_hint_to_use_cacert()
    {
        using var authority = new TestCa();
        using var other = new TestCa();
        TestCertificate certificate = authority.Issue("member", ["127.0.0.1"]);
        await using InProcessMember member = await InProcessMember.StartAsync(
            "https://127.0.0.1:0", options => options with { CertFile = certificate.File, KeyFile = certificate.Key });
        CommandResult refused = await Ctl.RunAsync("--endpoints", member.Url, "--cacert", other.File, "get", "a");
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("Its CA must be in the file of --cacert", refused.Stderr, StringComparison.Ordinal);
        Assert.Equal(new CommandResult(0, "", ""), await Ctl.RunAsync("--endpoints", member.Url, "--cacert", authority.File, "get", "a"));
    }

    [Fact]
    [Needs(Bash)]
    public async Task A_certificate_may_come_from_a_pipe()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs Linux's /dev/fd");
        using var authority = new TestCa();
        TestCertificate certificate = authority.Issue("member", ["127.0.0.1"]);
        await using InProcessMember member = await InProcessMember.StartAsync(
            "https://127.0.0.1:0", options => options with { CertFile = certificate.File, KeyFile = certificate.Key });
        CommandResult result = await CapturedProcess.RunAsync(
            Bash,
            ["-c", "\"$0\" --endpoints \"$1\" --cacert <(cat \"$2\") put a 1", Ctl.Program, member.Url, authority.File],
            cancellation: TestContext.Current.CancellationToken);
        Assert.Equal(new CommandResult(0, "OK\n", ""), result);
    }

    [Theory]
    [InlineData("open missing.pem: no such file or directory (--cacert)", "--cacert", "missing.pem")]
    [InlineData("open missing.pem: no such file or directory (--cert)", "--cert", "missing.pem", "--key", "missing.pem")]
    [InlineData("open OTHER: it is not in PEM format (--cacert)", "--cacert", "OTHER")]
    [InlineData("--cacert is the content of a PEM file, not a path", "--cacert", "LS0tLS1CRUdJTiBD")]
    [InlineData("--key is the content of a PEM file, not a path", "--key", "LS0tLS1CRUdJTiBD")]
    [InlineData("KeyFile and CertFile must both be present[key: , cert: missing.pem] (--key and --cert)", "--cert", "missing.pem")]
    [InlineData("open missing.pem: no such file or directory (--dest-cacert)", "make-mirror", "127.0.0.1:PORT", "--dest-cacert", "missing.pem")]
    public async Task A_certificate_that_is_missing_is_named_with_its_flag(string cause, params string[] arguments)
    {
        await using CtlTestMember member = await CtlTestMember.StartAsync();
        string Fill(string text) => text.Replace("127.0.0.1:PORT", member.Endpoint, StringComparison.Ordinal).Replace("OTHER", typeof(Ctl).Assembly.Location, StringComparison.Ordinal);
        string[] words = [.. arguments.Select(Fill), .. arguments[0] == "make-mirror" ? [] : new[] { "get", "a" }];
        Assert.Equal(new CommandResult(128, "", $"Error: {Fill(cause)}\n"), await member.RunAsync(words));
    }

    [Fact]
    public async Task A_certificate_that_is_missing_is_named_with_its_variable()
    {
        var variables = new Dictionary<string, string> { ["ETCDCTL_CACERT"] = "missing.pem" };
        Assert.Equal(
            new CommandResult(128, "", "Error: open missing.pem: no such file or directory (ETCDCTL_CACERT)\n"),
            await Ctl.RunAsync(new EtcdctlCommand(), ["get", "a"], variables: variables));
    }
}
