using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Etcd.Bench.Compare;

/// <summary>
/// Builds our server as it ships: Release, with ReadyToRun code if its compiler can be restored. The output goes to a separate folder and leaves the
/// repository's bin and obj folders alone.
/// </summary>
internal static class OurServer
{
    private const string ProjectName = "Etcd.Server";
    private const string CtlName = "etcdctl";
    private const int LinesShownMax = 30;

    private static readonly string s_ctlProject = Path.Combine("packages", "Etcd.Ctl");

    public static string Build(CancellationToken cancellationToken)
    {
        string output = OutputFolder("server");
        PublishReadyToRun("build", output, ProjectName, cancellationToken);
        return FindExecutable(output);
    }

    /// <summary>Builds it as a native executable.</summary>
    public static string BuildNative(CancellationToken cancellationToken) =>
        Path.Combine(PublishNative("build-native", OutputFolder("native"), ProjectName, cancellationToken), ProjectName);

    /// <summary>Builds our etcdctl in the same way as the server.</summary>
    public static string BuildCtl(CancellationToken cancellationToken)
    {
        string output = OutputFolder("etcdctl", s_ctlProject);
        PublishReadyToRun("build-etcdctl", output, s_ctlProject, cancellationToken);
        return Path.Combine(output, CtlName);
    }

    /// <summary>Builds our etcdctl as a native executable.</summary>
    public static string BuildNativeCtl(CancellationToken cancellationToken) =>
        Path.Combine(PublishNative("build-native-etcdctl", OutputFolder("native-etcdctl", s_ctlProject), s_ctlProject, cancellationToken), CtlName);

    /// <summary>Builds an application as most users do: Release, without ReadyToRun code.</summary>
    public static string BuildApplication(string name, string project, CancellationToken cancellationToken)
    {
        string output = OutputFolder(name, project);
        return Dotnet(Publish($"build-{name}", output, project), cancellationToken) is string failure
            ? throw new SetupException($"{project} does not build:\n{failure}")
            : FindExecutable(output);
    }

    private static string PublishNative(string buildFolder, string output, string project, CancellationToken cancellationToken) =>
        Dotnet([.. Publish(buildFolder, output, project), "--use-current-runtime", "-p:PublishAot=true"], cancellationToken) is string failure
            ? throw new SetupException($"{project} does not build as a native executable:\n{failure}")
            : output;

    private static void PublishReadyToRun(string buildFolder, string output, string project, CancellationToken cancellationToken)
    {
        string[] common = Publish(buildFolder, output, project);
        string[] readyToRun = ["-r", RuntimeInformation.RuntimeIdentifier, "--self-contained", "false", "-p:PublishReadyToRun=true"];
        if (Dotnet([.. common, .. readyToRun], cancellationToken) is string withReadyToRun)
        {
            Console.WriteLine("ReadyToRun publish failed; publishing without it.");
            if (Dotnet(common, cancellationToken) is string plain)
                throw new SetupException($"{project} does not build:\n{withReadyToRun}\n{plain}");
        }
    }

    private static string OutputFolder(string name, string project = ProjectName)
    {
        string output = Path.Combine(Repository.Root, "artifacts", "bench", name);
        if (Directory.Exists(output))
            Directory.Delete(output, recursive: true);
        Console.WriteLine($"Publishing {project} into {output} ...");
        return output;
    }

    private static string[] Publish(string buildFolder, string output, string project = ProjectName) =>
        ["publish", Path.Combine(Repository.Root, project), "-c", "Release", "-v", "q", "-nologo",
            "--artifacts-path", Path.Combine(Repository.Root, "artifacts", "bench", buildFolder), "-o", output];

    // The assembly may have another name than the project: the executable is the file next to its runtimeconfig.
    private static string FindExecutable(string output)
    {
        const string suffix = ".runtimeconfig.json";
        string? config = Directory.EnumerateFiles(output, "*" + suffix).FirstOrDefault();
        string? path = config?[..^suffix.Length];
        return path is not null && File.Exists(path)
            ? path
            : throw new SetupException($"{ProjectName} has no executable in {output}");
    }

    // Returns the end of the output on failure, otherwise null.
    private static string? Dotnet(IEnumerable<string> arguments, CancellationToken cancellationToken)
    {
        using var process = new Process { StartInfo = new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true } };
        process.Start();
        using CancellationTokenRegistration stop = cancellationToken.Register(() => process.Kill(entireProcessTree: true));
        string text = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        cancellationToken.ThrowIfCancellationRequested();
        return process.ExitCode == 0 ? null : string.Join('\n', text.Split('\n').TakeLast(LinesShownMax));
    }
}
