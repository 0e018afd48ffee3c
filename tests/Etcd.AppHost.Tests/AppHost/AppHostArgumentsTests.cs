using AppHost.Arguments;
using Microsoft.Extensions.Configuration;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>The command line: what it means, and that nothing unknown is ignored.</summary>
public sealed class AppHostArgumentsTests
{
    [Fact]
    public void No_arguments_select_the_default_cluster_on_etcds_ports()
    {
        var parsed = AppHostArguments.Parse([]);

        Assert.Equal(3, parsed.Members);
        Assert.Null(parsed.PortBase);
        Assert.Equal("etcd", parsed.Cluster);
        Assert.False(parsed.Fresh);
        Assert.True(parsed.Samples);
        Assert.Null(parsed.ExitMessage);
    }

    [Fact]
    public void The_cluster_can_be_alone() => Assert.False(AppHostArguments.Parse(["--no-samples"]).Samples);

    [Theory]
    [InlineData("--port-base", "5000")]
    [InlineData("--port-base=5000")]
    public void Option_value_follows_a_space_or_an_equals_sign(params string[] args) =>
        Assert.Equal(5000, AppHostArguments.Parse(args).PortBase);

    [Theory]
    [InlineData(1, "--members", "1")]
    [InlineData(3, "--members=3")]
    [InlineData(5, "--members", "5")]
    public void A_cluster_has_an_odd_number_of_members(int members, params string[] args) =>
        Assert.Equal(members, AppHostArguments.Parse(args).Members);

    [Fact]
    public void Configuration_of_the_host_is_handed_on()
    {
        var parsed = AppHostArguments.Parse(["--fresh", "Etcd:Executable=/bin/etcd", "--Logging:LogLevel:Default=Debug", "--cluster", "a-1"]);

        Assert.True(parsed.Fresh);
        Assert.Equal("a-1", parsed.Cluster);
        Assert.Equal(["Etcd:Executable=/bin/etcd", "--Logging:LogLevel:Default=Debug"], parsed.HostArguments);
    }

    [Fact]
    public void An_unknown_setting_is_named_without_its_value()
    {
        IConfiguration configuration = new ConfigurationBuilder().AddCommandLine(
            ["Etcd:Executible=/bin/etcd", "etcd:tls=true", "Etcd:Browser:SignOn:Groups:0:Read:1=a/", "Etcd:Browser:SignOn:Groups:0:Write:0=a/", "Other=1"]).Build();

        Assert.Equal(
            ["Warning: the setting Etcd:Browser:SignOn:Groups:0:Write:0 is unknown, and is ignored.", "Warning: the setting Etcd:Executible is unknown, and is ignored."],
            UnknownSettings.Warnings(configuration));
    }

    [Fact]
    public void Options_for_publishing_are_passed_to_Aspire() => Assert.Equal(
        ["--operation", "publish", "--output-path", "out"], AppHostArguments.Parse(["--operation", "publish", "--output-path=out"]).HostArguments);

    [Fact]
    public void Help_exits_with_code_zero()
    {
        ExitMessage? exitMessage = AppHostArguments.Parse(["--port-base", "5000", "--help"]).ExitMessage;

        Assert.Equal(0, exitMessage!.ExitCode);
        Assert.Contains("--port-base", exitMessage.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("unknown argument '--fesh'", "--fesh")]
    [InlineData("unknown argument '--fresh=***'", "--fresh=1")]
    [InlineData("unknown argument 'x'", "x")]
    [InlineData("--port-base must be a port from 1 to 65534, not '65535'", "--port-base", "65535")]
    [InlineData("--port-base must be a port from 1 to 65534, not 'x'", "--port-base=x")]
    [InlineData("--port-base must be a port from 1 to 65534, not ''", "--port-base")]
    [InlineData("--port-base 65531 is too high for 3 members: the last port is 65535", "--port-base", "65531")]
    [InlineData("--output-path needs a value", "--output-path")]
    [InlineData("--members takes 1, 3 or 5, not '4'", "--members", "4")]
    [InlineData("--members takes 1, 3 or 5, not ''", "--members")]
    [InlineData("--cluster must be a name of letters, digits, '-' and '_', not '../x'", "--cluster", "../x")]
    public void Invalid_arguments_are_rejected_with_a_reason(string message, params string[] args)
    {
        ExitMessage? exitMessage = AppHostArguments.Parse(args).ExitMessage;

        Assert.Equal(2, exitMessage!.ExitCode);
        Assert.Contains(message, exitMessage.Text, StringComparison.Ordinal);
    }
}
