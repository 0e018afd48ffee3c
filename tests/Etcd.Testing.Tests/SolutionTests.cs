using System.Xml.Linq;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Testing.Tests;

/// <summary>
/// Goal: a user's solution with an AppHost, an API, a worker and an Aspire test works, and again on the data that it kept. Method: it is written
/// outside the repository, built and run twice; its test runs beside the AppHost and alone. That takes minutes:
/// <c>dotnet test tests/Etcd.Testing.Tests -p:RunSettingsFilePath= --filter SolutionTests</c>.
/// </summary>
[Trait("Category", "Slow")]
public sealed partial class SolutionTests : IDisposable
{
    private const string Version = "0.0.1";

    private static readonly string[] Packed =
    [
        "Etcd.Protocol", "Etcd.Client", "Etcd.Client.Hosting", "Etcd.Configuration", "Etcd.Configuration.Hosting", "packages/Etcd.Aspire.Hosting",
    ];

    private readonly Consumer _consumer = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Folder => _consumer.Folder;

    public void Dispose() => _consumer.Dispose();

    [Fact]
    public async Task From_packages_it_runs_twice_on_kept_data()
    {
        await PackAsync();
        await RunTwiceAsync(new ConsumerSolution(Folder, PackageReference));
    }

    [Fact]
    [Needs("git")]
    public async Task From_a_git_clone_it_runs_twice_on_kept_data()
    {
        CommandResult clone = await CapturedProcess.RunAsync("git", ["clone", "-q", Repository.Root, "etcd"], folder: Folder, cancellation: Cancel);
        Assert.True(clone.ExitCode == 0, clone.Stderr);

        var solution = new ConsumerSolution(Folder, static project => project.EndsWith("Aspire.Hosting", StringComparison.Ordinal)
            ? ConsumerSolution.ReadmeBlockWith("<ProjectReference")
            : $"""<ProjectReference Include="../etcd/{project}/{project}.csproj" />""");

        await RunTwiceAsync(solution);
    }

    private static string PackageReference(string project) => $"""<PackageReference Include="{Path.GetFileName(project)}" Version="{Version}" />""";

    /// <summary>Makes the packages available to the solutions in the folder and below it.</summary>
    private async Task PackAsync(string[]? projects = null)
    {
        string packages = Path.Combine(Folder, "packages");
        foreach (string project in projects ?? Packed)
        {
            await Consumer.RunAsync(
                Repository.Root, "pack", project, "-c", "Release", "-v", "q", "-o", packages, $"-p:Version={Version}", "-p:RunAnalyzers=false",
                "--artifacts-path", Path.Combine(Folder, "artifacts"));
        }

        string settings = Path.Combine(Folder, "nuget.config");
        await File.WriteAllTextAsync(settings, "<configuration />", Cancel);
        await Consumer.RunAsync(Folder, "nuget", "add", "source", packages, "--name", "etcd", "--configfile", settings);
        // The packages must not depend on the build that made them.
        Directory.Delete(Path.Combine(Folder, "artifacts"), recursive: true);

        // What was packed goes into a cache of its own. The rest may come from the user's.
        string shared = (await Consumer.RunAsync(Folder, "nuget", "locals", "global-packages", "--list")).Split(": ", 2)[1].Trim();
        // In a file, because Aspire 17 restores and builds services itself.
        new XElement("Project", new XElement(
            "PropertyGroup", new XElement("RestorePackagesPath", Path.Combine(Folder, "cache")), new XElement("RestoreFallbackFolders", shared)))
            .Save(Path.Combine(Folder, "Directory.Build.targets"));
    }

    private async Task RunTwiceAsync(ConsumerSolution solution)
    {
        await Consumer.RunAsync(Folder, "build", "-v", "q");

        await RunAppHostAsync(solution, visit: 1, meanwhile: TestAsync);
        await TestAsync();
        await RunAppHostAsync(solution, visit: 2, meanwhile: static () => Task.CompletedTask);
    }

    private async Task TestAsync()
    {
        string results = Path.Combine(Folder, "results.trx");
        await Consumer.RunAsync(Folder, "test", "--no-build", "--logger", $"trx;LogFileName={results}");
        Assert.Contains("passed=\"1\"", await File.ReadAllTextAsync(results, Cancel), StringComparison.Ordinal);
    }

    private async Task RunAppHostAsync(ConsumerSolution solution, int visit, Func<Task> meanwhile)
    {
        using var http = new HttpClient { BaseAddress = solution.Api };
        await using var appHost = CapturedProcess.Start("dotnet", ["run", "--no-build", "--project", "AppHost"], folder: Folder);
        try
        {
            await UntilAsync(new Uri(solution.Api, "visits"), $"{visit - 1}");
            using HttpResponseMessage response = await http.PostAsync("/visits", null, Cancel);
            Assert.Equal($"hello {visit}", await response.Content.ReadAsStringAsync(Cancel));
            await UntilAsync(new Uri(solution.Api, "seen"), $"{visit}");
            await UntilAsync(new Uri(solution.Browser, "page.css"), expected: null);
            Assert.Equal("00:01:00", await http.GetStringAsync("/load-timeout", Cancel));

            await meanwhile();
            Assert.Equal($"{visit}", await http.GetStringAsync("/visits", Cancel));
        }
        finally
        {
            // The AppHost then ends all that it started.
            if (!appHost.HasExited)
                appHost.Send(Signal.Terminate);

            await appHost.WaitForExitAsync(CancellationToken.None);
        }

        Task UntilAsync(Uri address, string? expected) => UntilAnswersAsync(appHost, http, address, expected);
    }

    private static Task UntilAnswersAsync(CapturedProcess appHost, HttpClient http, Uri address, string? expected) =>
        appHost.WaitUntilAsync($"{address} returns {expected}", async () =>
        {
            // Aspire's proxy may hold on to a request that arrives before the service listens.
            using var attempt = new CancellationTokenSource(TimeSpan.FromSeconds(5));
            try
            {
                string body = await http.GetStringAsync(address, attempt.Token);
                return expected is null ? body.Length > 0 : body == expected;
            }
            catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
            {
                return false;
            }
        }, Cancel);
}
