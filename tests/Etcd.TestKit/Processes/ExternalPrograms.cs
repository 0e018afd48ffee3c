using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Etcd.Server.Hosting;
using Xunit;

namespace Etcd.TestKit.Processes;

/// <summary>
/// The only way for a test to start a process (see tests/BannedSymbols.txt). Every program except dotnet and this repository's own is
/// external: a test that uses one without <see cref="NeedsAttribute"/> fails, whether or not the program is installed.
/// </summary>
public static class ExternalPrograms
{
    private static readonly string[] EtcdPrograms = ["etcd", "etcdctl", "etcdutl"];

    private static readonly string EtcdDirectory = Path.TrimEndingDirectorySeparator(Path.GetFullPath(
        Variable("ETCD_REFERENCE")
        ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache", "etcd-reference")));

    /// <summary>Starts a process, with the checks of <see cref="Resolve"/>. Its standard input is empty unless the caller redirects it.</summary>
    public static Process Start(ProcessStartInfo start)
    {
        start.FileName = Resolve(start.FileName);
        // A test run in the background of a shell would pass its ignored SIGINT on.
        StopSignals.StopIgnoringInterrupt();

        // In slow tests, xUnit's runner acknowledges messages on this process's standard input. If a child read from it, the run would hang.
        bool takesInput = start.RedirectStandardInput;
        start.RedirectStandardInput = true;
#pragma warning disable RS0030 // The one permitted call.
        Process process = Process.Start(start)!;
#pragma warning restore RS0030
        if (!takesInput)
            process.StandardInput.Close();

        return process;
    }

    /// <summary>Returns the file to run for a name or path. Skips the test if a declared program is missing.</summary>
    /// <exception cref="InvalidOperationException">The program is external, and the test has not declared it.</exception>
    public static string Resolve(string program)
    {
        bool isEtcd = EtcdPrograms.Contains(program) || Path.GetDirectoryName(program) == EtcdDirectory;
        if (!isEtcd && IsOwn(program))
            return program;

        string need = isEtcd ? "etcd" : program;
        if (!IsDeclared(need))
            throw new InvalidOperationException($"The test uses an external program without declaring it. Add [Needs(\"{need}\")].");

        string? file = Find(program);
        if (file is null)
            SkipAsMissing($"{program} is missing: {(isEtcd ? "run .ci/get-etcd" : "see \"External programs\" in docs/internals/testing.md")}");

        return file;
    }

    /// <summary>For fixtures, which cannot skip: they start nothing if their program is missing.</summary>
    public static bool IsInstalled(string program) => Find(program) is not null;

    /// <summary>Skips the test, or fails it if ETCD_INTEROP is "required".</summary>
    [DoesNotReturn]
    public static void SkipAsMissing(string reason)
    {
        Assert.SkipUnless(Variable("ETCD_INTEROP") == "required", reason);
        Assert.Fail(reason);
    }

    // Tests publish and install this repository's programs into temporary directories.
    private static bool IsOwn(string program) =>
        program == "dotnet" || IsNamedByVariable(program)
        || IsUnder(AppContext.BaseDirectory, program) || IsUnder(Path.GetTempPath(), program) || IsUnder(Repository.Root, program);

    // Such as ETCD_SERVER, or the variable of a released program.
    private static bool IsNamedByVariable(string program) => Environment.GetEnvironmentVariables().Keys.Cast<string>()
        .Any(name => name.StartsWith("ETCD_", StringComparison.Ordinal) && Variable(name) == program);

    private static bool IsUnder(string directory, string file) =>
        file.StartsWith(Path.TrimEndingDirectorySeparator(directory) + Path.DirectorySeparatorChar, StringComparison.Ordinal);

    private static bool IsDeclared(string need)
    {
        ITestContext context = TestContext.Current;
        // The fuzzer's command line runs outside of any test, and ETCD_COMPARE=self substitutes etcd for our server.
        if (context.TestAssembly is null || (need == "etcd" && ServerProgram.Tested == ServerProgram.Real))
            return true;

        IReadOnlyDictionary<string, IReadOnlyCollection<string>>? traits = context.Test?.Traits ?? context.TestClass?.Traits;
        return traits?.GetValueOrDefault(NeedsAttribute.Trait)?.Contains(need) == true;
    }

    private static string? Find(string program)
    {
        if (Path.IsPathRooted(program))
            return File.Exists(program) ? program : null;

        string[] directories = EtcdPrograms.Contains(program) ? [EtcdDirectory] : Variable("PATH")?.Split(Path.PathSeparator) ?? [];
        string file = OperatingSystem.IsWindows() ? program + ".exe" : program;
        return directories.Select(directory => Path.Combine(directory, file)).FirstOrDefault(File.Exists);
    }

    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}
