using System.Net.Sockets;
using System.Text.Json.Nodes;
using Etcd.TestKit.Processes;

namespace Etcd.Testing.Tests;

/// <content>The solution under Aspire's CLI.</content>
public sealed partial class SolutionTests
{
    private Dictionary<string, string> CliVariables => new()
    {
        // On Linux, the CLI creates and trusts a certificate in the home directory. It also finds the running AppHosts there.
        ["HOME"] = Directory.CreateDirectory(Path.Combine(Folder, "home")).FullName,
        ["DOTNET_CLI_HOME"] = Environment.GetEnvironmentVariable("DOTNET_CLI_HOME") ?? Environment.GetFolderPath(Environment.SpecialFolder.UserProfile),
        ["ASPIRE_CLI_GENERATE_HTTPS_CERTIFICATE"] = "false",
        ["ASPIRE_CLI_TELEMETRY_OPTOUT"] = "1",
        ["features__updateNotificationsEnabled"] = "false",
        ["MSBUILDDISABLENODEREUSE"] = "1",
    };

    [Fact]
    [Needs("aspire")]
    public async Task Under_the_Aspire_CLI_it_stops_cleanly_and_two_isolated_checkouts_run_side_by_side()
    {
        await PackAsync();
        (string first, string second) = (Path.Combine(Folder, "first"), Path.Combine(Folder, "second"));
        new ConsumerSolution(first, PackageReference).WriteTo(second, PackageReference);
        foreach (string checkout in new[] { first, second })
            await Consumer.RunAsync(checkout, "build", "-v", "q");

        await UnderCliAsync(first, [], async run =>
        {
            Uri[] listeners = await VisitAsync(run, first, visit: 1);
            run.Send(Signal.Interrupt);
            CommandResult interrupted = await run.WaitForExitAsync(Cancel);
            Assert.True(interrupted.ExitCode == 0, interrupted.ToString());
            await UntilClosedAsync(listeners);
        });

        await UnderCliAsync(first, ["--isolated"], one => UnderCliAsync(second, ["--isolated"], async other =>
        {
            Uri[] ofOne = await VisitAsync(one, first, visit: 2), ofOther = await VisitAsync(other, second, visit: 1);
            Assert.Empty(ofOne.Intersect(ofOther));

            await StopAsync(one, first, ofOne);
            await VisitAsync(other, second, visit: 2);
            await StopAsync(other, second, ofOther);
        }));
    }

    // "aspire stop" may kill the CLI that runs the AppHost, so that one's exit code means nothing.
    private async Task StopAsync(CapturedProcess run, string checkout, Uri[] listeners)
    {
        CommandResult stopped = await CliAsync(checkout, "stop");
        Assert.True(stopped.ExitCode == 0, stopped.ToString());
        await run.WaitForExitAsync(Cancel);
        await UntilClosedAsync(listeners);
    }

    private static async Task UntilClosedAsync(Uri[] listeners)
    {
        foreach (Uri listener in listeners)
        {
            await UntilAsync(async () =>
            {
                using var client = new TcpClient();
                return await Record.ExceptionAsync(async () => await client.ConnectAsync(listener.Host, listener.Port, Cancel)) is SocketException;
            }, $"nothing listens on {listener}");
        }
    }

    private static string[] CliArguments(string checkout, string[] command) =>
        [.. command, "--apphost", Path.Combine(checkout, "AppHost", "AppHost.csproj"), "--non-interactive", "--nologo"];

    private Task<CommandResult> CliAsync(string checkout, params string[] command) =>
        CapturedProcess.RunAsync("aspire", CliArguments(checkout, command), CliVariables, folder: checkout, cancellation: Cancel);

    private async Task UnderCliAsync(string checkout, string[] options, Func<CapturedProcess, Task> meanwhile)
    {
        await using var run = CapturedProcess.Start("aspire", CliArguments(checkout, ["run", "--no-build", .. options]), CliVariables, folder: checkout);
        try
        {
            await meanwhile(run);
        }
        finally
        {
            // The CLI then ends all that it started.
            if (!run.HasExited)
                run.Send(Signal.Terminate);

            await run.WaitForExitAsync(CancellationToken.None);
        }
    }

    /// <returns>The addresses of the members and of the key browser.</returns>
    private async Task<Uri[]> VisitAsync(CapturedProcess run, string checkout, int visit)
    {
        string[] names = ["api", "etcd-0", "etcd-1", "etcd-2", "etcd-browser"];
        JsonNode?[] resources = [];
        await run.WaitUntilAsync("all resources are healthy", async () =>
        {
            string described = (await CliAsync(checkout, "describe", "--format", "Json")).Stdout;
            JsonArray all = described.StartsWith('{') ? JsonNode.Parse(described)!["resources"]!.AsArray() : [];
            resources = [.. names.Select(name => all.FirstOrDefault(resource => (string?)resource!["displayName"] == name))];
            return resources.All(static resource => (string?)resource?["healthStatus"] == "Healthy");
        }, Cancel);

        Uri[] urls = [.. resources.Select(static resource => new Uri((string)resource!["urls"]![0]!["url"]!))];
        using var http = new HttpClient { BaseAddress = urls[0] };
        await UntilAnswersAsync(run, http, new Uri(urls[0], "visits"), $"{visit - 1}");
        using HttpResponseMessage response = await http.PostAsync("/visits", null, Cancel);
        Assert.Equal($"hello {visit}", await response.Content.ReadAsStringAsync(Cancel));
        return urls[1..];
    }
}
