using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>
/// Goal: somebody with an empty folder, the .NET SDK and the package gets a healthy cluster by the steps in docs/apphost.md. Method: the packages
/// are packed, and the steps are read from that page and done. That takes a minute:
/// <c>dotnet test tests/Etcd.AppHost.Tests -p:RunSettingsFilePath= --filter ReadmeStepsTests</c>.
/// </summary>
[CollectionDefinition(nameof(ReadmeStepsTests), DisableParallelization = true)] // Beside the soak test, packing can time out.
[Collection(nameof(ReadmeStepsTests))]
public sealed partial class ReadmeStepsTests : IDisposable
{
    private static readonly string[] Packed = ["Etcd.Protocol", "Etcd.Client", "Etcd.Configuration", "packages/Etcd.Aspire.Hosting"];

    private readonly string _directory = Directory.CreateTempSubdirectory("readme-").FullName;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    [Trait("Category", "Slow")]
    [Needs("chromium")]
    public async Task The_steps_of_the_readme_lead_to_a_healthy_cluster_in_the_dashboard()
    {
        await PackAsync();
        string folder = Directory.CreateDirectory(Path.Combine(_directory, "Shop")).FullName;
        string readme = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs/apphost.md"), Cancel);
        foreach (Match file in Files().Matches(readme))
            await File.WriteAllTextAsync(Path.Combine(folder, file.Groups["name"].Value), file.Groups["text"].Value, Cancel);

        string[][] commands = [.. Commands().Matches(readme).Select(static m => m.Groups["command"].Value.Trim().Split(' '))];
        Assert.Equal(["new", "run"], commands.Select(static c => c[1]));
        await RunAsync(folder, commands[0]);
        await RunAsync(folder, "dotnet", "build", "apphost.cs");

        var watch = Stopwatch.StartNew();
        await using var application = CapturedProcess.Start(commands[1][0], commands[1][1..], Environment(), folder: folder);
        try
        {
            await application.WaitForLineAsync("Login URL:", Cancel);
            await using Dashboard dashboard = await Dashboard.OpenAsync(application.Lines.Select(static l => Login().Match(l)).First(static m => m.Success).Value);
            await Expect(dashboard.Row("orders")).ToContainTextAsync("Running", new() { Timeout = Dashboard.Timeout });
            TestContext.Current.TestOutputHelper!.WriteLine($"It took {watch.Elapsed} from dotnet run until the cluster was healthy and orders had started.");
            foreach (ILocator row in new[] { dashboard.Page.GetByRole(AriaRole.Row, new() { Name = "etcd cluster: etcd" }), dashboard.Row("etcd-0"), dashboard.Row("etcd-1"), dashboard.Row("etcd-2") })
            {
                await Expect(row).ToContainTextAsync("Running", new() { Timeout = Dashboard.Timeout });
                await Expect(row).Not.ToContainTextAsync("Unhealthy", new() { Timeout = Dashboard.Timeout });
            }
        }
        finally
        {
            // It tells the AppHost, which ends all that it started.
            application.Send(Signal.Terminate);
            await application.WaitForExitAsync(CancellationToken.None);
        }
    }

    /// <summary>Packs into a folder that is a source for the test's folder alone, with a version that no cache has.</summary>
    private async Task PackAsync()
    {
        string packages = Path.Combine(_directory, "packages");
        DateTime now = DateTime.UtcNow;
        string version = string.Create(CultureInfo.InvariantCulture, $"0.1.{now:yyMM}.{(now.Day * 2000) + (int)(now.TimeOfDay.TotalMinutes)}");
        foreach (string project in Packed)
            await RunAsync(Repository.Root, "dotnet", "pack", project, "-c", "Release", $"-p:Version={version}", "-p:RunAnalyzers=false", "-v", "q", "-o", packages);

        string settings = Path.Combine(_directory, "nuget.config");
        await File.WriteAllTextAsync(settings, "<configuration />", Cancel);
        await RunAsync(_directory, "dotnet", "nuget", "add", "source", packages, "--name", "etcd", "--configfile", settings);
    }

    /// <summary>What is packed here goes into a cache of its own. The rest may come from the user's.</summary>
    private Dictionary<string, string> Environment() => new()
    {
        // The members have ended when the AppHost has, so that their folders can be deleted.
        ["DcpPublisher__WaitForResourceCleanup"] = "true",
        ["NUGET_PACKAGES"] = Path.Combine(_directory, "cache"),
        ["NUGET_FALLBACK_PACKAGES"] = System.Environment.GetEnvironmentVariable("NUGET_PACKAGES")
            ?? Path.Combine(System.Environment.GetFolderPath(System.Environment.SpecialFolder.UserProfile), ".nuget", "packages"),
    };

    private async Task RunAsync(string folder, params string[] command)
    {
        CommandResult result = await CapturedProcess.RunAsync(command[0], command[1..], folder == Repository.Root ? null : Environment(), folder: folder, cancellation: Cancel);
        Assert.True(result.ExitCode == 0, $"{string.Join(' ', command)}\n{result.Stdout}{result.Stderr}");
    }

    [GeneratedRegex(@"`(?<name>apphost[.\w]+)`[^`]*```(cs|json)\n(?<text>.*?)```", RegexOptions.Singleline)]
    private static partial Regex Files();

    [GeneratedRegex(@"```sh\n(?<command>.*?)```", RegexOptions.Singleline)]
    private static partial Regex Commands();

    [GeneratedRegex(@"http://\S+login\?t=\w+")]
    private static partial Regex Login();
}
