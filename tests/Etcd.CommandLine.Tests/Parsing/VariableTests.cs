using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Parsing;

/// <summary>Goal: environment variables stand for flags as in etcd's programs. Method: a program shows what it has understood.</summary>
public sealed class VariableTests
{
    [Fact]
    public async Task A_variable_stands_for_a_flag_that_is_not_given()
    {
        CommandResult result = await RunAsync(["show"], ("SAMPLE_TIMEOUT", "7s"), ("SAMPLE_PLACES", "a,b"), ("SAMPLE_API", "3"), ("OTHER", "x"));
        Assert.Contains("timeout=7s places=a|b ", result.Stdout, StringComparison.Ordinal);
        Assert.Equal("", result.Stderr);
    }

    [Fact]
    public async Task A_flag_and_its_variable_together_are_refused()
    {
        CommandResult result = await RunAsync(["show", "--timeout=1s"], ("SAMPLE_TIMEOUT", "7s"));
        Assert.Equal((1, ""), (result.ExitCode, result.Stdout));
        Assert.Contains("conflicting environment variable is shadowed by corresponding command-line flag", result.Stderr, StringComparison.Ordinal);
        Assert.Contains("SAMPLE_TIMEOUT", result.Stderr, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("SAMPLE_TIMEOUT", "7", "missing unit in duration")]
    [InlineData("SAMPLE_TIMEOUTS", "7s", "unrecognized environment variable")]
    public async Task Ignored_variable_is_reported(string name, string value, string cause)
    {
        CommandResult result = await RunAsync(["show"], (name, value));
        Assert.Contains("timeout=5s", result.Stdout, StringComparison.Ordinal);
        Assert.Contains(cause, result.Stderr, StringComparison.Ordinal);
        Assert.Contains($"\"environment-variable\":\"{name}\"", result.Stderr, StringComparison.Ordinal);
    }

    private static Task<CommandResult> RunAsync(string[] arguments, params (string Name, string Value)[] variables) =>
        Ctl.RunAsync(new SampleProgram(), arguments, variables: variables.ToDictionary(v => v.Name, v => v.Value));
}
