using System.Security;
using System.Xml.Linq;

namespace Etcd.Bench.AppHost;

/// <summary>Packs Etcd.Aspire.Hosting, and starts an AppHost that only calls <c>AddEtcd</c>, until all members are healthy.</summary>
internal sealed class PackageRun(Checkout checkout, int members) : IAppHostRun
{
    // No package cache has this version: the AppHost restores it into its own directory.
    private const string Version = "0.0.0-bench";
    private const string Healthy = "All members are healthy";

    private readonly string _folder = Path.Combine(checkout.Scratch, "empty");

    public async Task PrepareAsync(CancellationToken stop)
    {
        string[] projects = ["Etcd.Protocol", "Etcd.Client", "Etcd.Configuration", "packages/Etcd.Aspire.Hosting"];
        string solution = Path.Combine(checkout.Scratch, "packages.slnx");
        new XElement("Solution", projects.Select(p => new XElement("Project", new XAttribute("Path", $"{checkout.Root}/{p}/{Path.GetFileName(p)}.csproj"))))
            .Save(solution);
        await ProcessFamily.RunAsync(
            checkout.Root,
            [
                "dotnet", "pack", solution, "-c", "Release", $"-p:PackageVersion={Version}", "-p:RunAnalyzers=false",
                "-p:ShouldUnsetParentConfigurationAndPlatform=false", "-o", Path.Combine(checkout.Scratch, "feed"),
            ],
            stop);
        WriteAppHost();
        await StartAsync("Empty AppHost, first run with its build: ", [], stop);
    }

    public Task MeasureAsync(CancellationToken stop) => StartAsync("Empty AppHost, --no-build: ", ["--no-build"], stop);

    private async Task StartAsync(string prefix, string[] options, CancellationToken stop)
    {
        using var app = new ProcessFamily(_folder, ["dotnet", "run", .. options]);
        await app.ReadAsync(Healthy, stop);
        checkout.Record(prefix + "to healthy members, s", app.Seconds);
        checkout.Record(prefix + "the members' CPU until then, s", app.CpuSeconds()["Etcd.Server"]);
        checkout.Record(prefix + "shutdown, s", await app.TerminateAsync(stop));
    }

    private void WriteAppHost()
    {
        string cache = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        Directory.CreateDirectory(_folder);
        File.WriteAllText(Path.Combine(_folder, "Empty.csproj"), $"""
            <Project {XElement.Load(Path.Combine(checkout.Root, "AppHost", "AppHost.csproj")).Attribute("Sdk")}>
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <RestoreAdditionalProjectSources>../feed</RestoreAdditionalProjectSources>
                <RestorePackagesPath>../cache</RestorePackagesPath>
                <RestoreFallbackFolders>{SecurityElement.Escape(cache)}</RestoreFallbackFolders>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="Etcd.Aspire.Hosting" Version="[{Version}]" />
              </ItemGroup>
            </Project>
            """);
        File.WriteAllText(Path.Combine(_folder, "Program.cs"), $"""
            using Microsoft.Extensions.Hosting;

            var builder = DistributedApplication.CreateBuilder(["--environment", "Development", "ASPIRE_ALLOW_UNSECURED_TRANSPORT=true", "ASPIRE_VERSION_CHECK_DISABLED=true"]);
            var etcd = builder.AddEtcd("etcd").WithMembers({members});
            await using var application = builder.Build();
            await application.StartAsync();
            foreach (var member in etcd.Resource.Members)
                await application.ResourceNotifications.WaitForResourceHealthyAsync(member.Name);
            Console.WriteLine("{Healthy}");
            await application.WaitForShutdownAsync();
            """);
    }
}
