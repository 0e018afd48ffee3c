using System.Text.Json;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Restarts;

/// <summary>Goal: the program of <c>--restart-with</c> gets only what the user gave it, and nothing is stored unless it does its job.</summary>
[Needs("sh")]
public sealed class RestartProgramTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_program_gets_its_arguments_as_given_and_none_of_the_commands_input()
    {
        const string Arguments = """ $HOME * "it's" 'say "hi"' 'two  spaces' '' --name="a b" C:\dir\ ~ `id` a;b ü""";
        await using Shop shop = await Shop.StartAsync(replicas: 1);

        CapturedProcess command = shop.RollOut("Payments:Url", "https://pay2.test", "--restart-with", shop.Program.CommandLine + Arguments);
        command.Write("meant for the next command of a script\n");
        command.EndInput();

        CommandResult result = await command.WaitForExitAsync(Cancel);
        Assert.Equal(0, result.ExitCode);
        Assert.Equal(
            ["[$HOME]", "[*]", "[it's]", "[say \"hi\"]", "[two  spaces]", "[]", "[--name=a b]", @"[C:\dir\]", "[~]", "[`id`]", "[a;b]", "[ü]", ""],
            shop.Program.Read("arguments").Split('\n'));
        Assert.Equal("", shop.Program.Read("input"));
        Assert.DoesNotMatch(@"pay\d\.test|signing-key", shop.Program.Read("environment"));
        Assert.Contains("the program prints", result.Stdout);
        Assert.Contains("the program warns", result.Stderr);
    }

    [Fact]
    public async Task Settings_from_standard_input_do_not_reach_the_program_and_its_output_stays_out_of_the_JSON()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);

        CapturedProcess command = shop.Import("-", "--format=json", "-w=json");
        command.Write(shop.SettingsWith("Payments:Url", "https://pay2.test"));
        command.EndInput();

        CommandResult result = await command.WaitForExitAsync(Cancel);
        Assert.Equal(0, result.ExitCode);
        JsonElement[] objects = [.. result.Stdout.TrimEnd().Split('\n').Select(static line => JsonElement.Parse(line))];
        Assert.Equal("committed", objects[^1].GetProperty("phase").GetString());
        Assert.Contains("the program prints", result.Stderr);
        Assert.Equal(("[]\n", ""), (shop.Program.Read("arguments"), shop.Program.Read("input")));
        Assert.DoesNotMatch(@"pay\d\.test|signing-key", shop.Program.Read("environment"));
        await shop.AssertServesAsync(new("200 pay2.test"));
    }

    [Fact]
    public async Task A_program_that_is_missing_fails_or_restarts_nothing_stores_nothing()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);

        await AssertAbortsAsync("did not start: No such file", "--restart-with", shop.Folder.File("missing"));
        await AssertAbortsAsync("'sh' exited with code 3", "--restart-with", "sh -c 'exit 3'");
        await AssertAbortsAsync("orders-1 to be replaced", "--restart-with", "sh -c :", "--restart-timeout=2s");

        Assert.Equal(shop.Original, shop.Supervisor.Serving);

        Task AssertAbortsAsync(string reason, params string[] flags) => shop.AssertAbortsAsync(shop.RollOut("Payments:Url", "https://pay2.test", flags), reason);
    }

    [Fact]
    public async Task A_program_that_hangs_is_stopped_with_its_children()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);
        shop.Supervisor.PauseAfter(starts: 0);
        shop.Program.Hold();

        await shop.AssertAbortsAsync(shop.RollOut("Payments:Url", "https://pay2.test", "--restart-timeout=5s"), "The program was stopped");

        Assert.Equal((1, false), (shop.Program.Runs, shop.Program.IsRunning));
    }

    [Fact]
    public async Task The_command_names_the_instances_that_the_second_run_has_not_replaced()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);
        shop.Supervisor.PauseAfter(starts: 1);
        shop.Program.Hold();
        string failsInTheEnd = $"sh -c \"{shop.Program.CommandLine}; exit 3\"";
        CapturedProcess command = shop.RollOut("Payments:Url", "https://pay2.test", "--restart-with", failsInTheEnd);
        await shop.UntilProgramRanAsync(command);
        await shop.UntilIdleAsync();

        shop.Program.Release();

        CommandResult result = await command.WaitForExitAsync(Cancel);
        Assert.Equal((1, 2), (result.ExitCode, shop.Program.Runs));
        await shop.AssertNothingStoredAsync();
        await shop.AssertServesAsync(new("200 pay2.test"));
        Assert.Contains("Orders orders-2 started with the candidate, and must still be restarted", result.Stdout);
    }
}
