using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Parsing;

/// <summary>Goal: a command line means to these programs what it means to etcd's. Method: a program shows what it has understood.</summary>
public sealed class CommandLineTests
{
    private const string Defaults = "all=false limit=0 write=simple timeout=5s places=here arguments= before=0";

    [Theory]
    [InlineData("show", Defaults)]
    [InlineData("sh", Defaults)]
    [InlineData("show --all", "all=true limit=0 write=simple timeout=5s places=here arguments= before=0")]
    [InlineData("show --all=false x", "all=false limit=0 write=simple timeout=5s places=here arguments=x before=1")]
    [InlineData("show --all false", "all=true limit=0 write=simple timeout=5s places=here arguments=false before=1")]
    [InlineData("show -a -w json", "all=true limit=0 write=json timeout=5s places=here arguments= before=0")]
    [InlineData("show -wjson", "all=false limit=0 write=json timeout=5s places=here arguments= before=0")]
    [InlineData("show -w=json", "all=false limit=0 write=json timeout=5s places=here arguments= before=0")]
    [InlineData("show -awjson x", "all=true limit=0 write=json timeout=5s places=here arguments=x before=1")]
    [InlineData("show x --limit 3 y --limit=4", "all=false limit=4 write=simple timeout=5s places=here arguments=x|y before=2")]
    [InlineData("show --write=a=b:c", "all=false limit=0 write=a=b:c timeout=5s places=here arguments= before=0")]
    [InlineData("show --write=", "all=false limit=0 write= timeout=5s places=here arguments= before=0")]
    [InlineData("show --write --all", "all=false limit=0 write=--all timeout=5s places=here arguments= before=0")]
    [InlineData("show - @file [diagram]", "all=false limit=0 write=simple timeout=5s places=here arguments=-|@file|[diagram] before=3")]
    [InlineData("show x -- --all -- y", "all=false limit=0 write=simple timeout=5s places=here arguments=x|--all|--|y before=1")]
    [InlineData("--timeout 1m show --places a,b --places c", "all=false limit=0 write=simple timeout=1m0s places=a|b|c arguments= before=0")]
    [InlineData("show --limit=-7 --timeout=1h2m3.5s", "all=false limit=-7 write=simple timeout=1h2m3.5s places=here arguments= before=0")]
    [InlineData("family first x", "first x")]
    [InlineData("family f x", "first x")]
    public async Task Arguments_are_understood_as_by_cobra(string line, string expected)
    {
        CommandResult result = await Ctl.RunAsync(new SampleProgram(), line.Split(' '));
        Assert.Equal(new CommandResult(0, expected + "\n", ""), result);
    }

    [Theory]
    [InlineData("show --nothing", "unknown flag: --nothing")]
    [InlineData("show -x", "unknown shorthand flag: 'x' in -x")]
    [InlineData("show -ax", "unknown shorthand flag: 'x' in -x")]
    [InlineData("show --limit", "flag needs an argument: --limit")]
    [InlineData("show -w", "flag needs an argument: 'w' in -w")]
    [InlineData("show ---all", "bad flag syntax: ---all")]
    [InlineData("show --=x", "bad flag syntax: --=x")]
    [InlineData("show --limit=x", "invalid argument \"x\" for \"--limit\" flag: strconv.ParseInt: parsing \"x\": invalid syntax")]
    [InlineData("show --limit=9223372036854775808", "invalid argument \"9223372036854775808\" for \"--limit\" flag: strconv.ParseInt: parsing \"9223372036854775808\": value out of range")]
    [InlineData("show -a=maybe", "invalid argument \"maybe\" for \"-a, --all\" flag: strconv.ParseBool: parsing \"maybe\": invalid syntax")]
    [InlineData("show --timeout=5", "invalid argument \"5\" for \"--timeout\" flag: time: missing unit in duration \"5\"")]
    [InlineData("show --timeout=", "invalid argument \"\" for \"--timeout\" flag: time: invalid duration \"\"")]
    [InlineData("show --limit=x --nothing", "invalid argument \"x\" for \"--limit\" flag: strconv.ParseInt: parsing \"x\": invalid syntax")]
    public async Task Parse_error_is_reported_with_the_usage(string line, string cause)
    {
        CommandResult result = await Ctl.RunAsync(new SampleProgram(), line.Split(' '));
        Assert.Equal((1, ""), (result.ExitCode, result.Stdout));
        Assert.StartsWith($"Error: {cause}\nUsage:\n  sample show [options] <what> [flags]\n", result.Stderr, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("shwo", "Error: unknown command \"shwo\" for \"sample\"\n\nDid you mean this?\n\tshow\n\nRun 'sample --help' for usage.\n")]
    [InlineData("something", "Error: unknown command \"something\" for \"sample\"\nRun 'sample --help' for usage.\n")]
    public async Task An_unknown_command_is_refused_with_similar_ones(string line, string expected) =>
        Assert.Equal(new CommandResult(1, "", expected), await Ctl.RunAsync(new SampleProgram(), [line]));
}
