using System.Diagnostics;
using Etcd.TestKit.Processes;

namespace Etcd.Testing.Tests;

/// <summary>A folder outside of the repository, with a program in it that uses what we ship: Consumer/Program.cs.txt.</summary>
internal sealed class Consumer : IDisposable
{
    public string Folder { get; } = Directory.CreateTempSubdirectory("etcd-consumer-").FullName;

    /// <summary>Writes the program with its project, and gives its folder.</summary>
    public string WriteProgram(string properties, string references, string source = "Program.cs.txt")
    {
        string folder = Directory.CreateDirectory(Path.Combine(Folder, "Program")).FullName;
        File.Copy(Path.Combine(AppContext.BaseDirectory, "Consumer", source), Path.Combine(folder, "Program.cs"), overwrite: true);
        File.WriteAllText(Path.Combine(folder, "Program.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
                <InvariantGlobalization>true</InvariantGlobalization>
                <NuGetAudit>false</NuGetAudit>
                <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
                {properties}
              </PropertyGroup>
              <ItemGroup>
                {references}
              </ItemGroup>
            </Project>
            """);
        return folder;
    }

    public static async Task RequireItRunsAsync(string program) =>
        Assert.Equal("blue\nred\nFalse\n", (await RunAsync(program, "run", "-v", "q")).ReplaceLineEndings("\n"));

    /// <summary>Runs the .NET SDK, and gives what it printed.</summary>
    public static async Task<string> RunAsync(string folder, params string[] arguments)
    {
        using Process process = ExternalPrograms.Start(
            new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true, WorkingDirectory = folder });
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        patience.CancelAfter(CapturedProcess.BuildTimeout);
        try
        {
            string output = await process.StandardOutput.ReadToEndAsync(patience.Token);
            await process.WaitForExitAsync(patience.Token);
            Assert.True(process.ExitCode == 0, output);
            return output;
        }
        finally
        {
            if (!process.HasExited)
            {
                process.Kill(entireProcessTree: true);
            }
        }
    }

    public void Dispose() => Directory.Delete(Folder, recursive: true);
}
