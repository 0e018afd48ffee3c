using System.CommandLine;
using Etcd.Bench.AppHost;
using Etcd.Bench.Compare;

namespace Etcd.Bench.Features;

/// <summary>A program that a feature runs. Unless its option names an executable, it is built in Release on first use.</summary>
internal sealed class OurProgram(string option, string project, string name)
{
    private Task? _built;

    public static OurProgram Ctl { get; } = new("--etcdctl", "packages/Etcd.Ctl", "etcdctl");

    public static OurProgram Utl { get; } = new("--etcdutl", "packages/Etcd.Utl", "etcdutl");

    public static OurProgram Browser { get; } = new("--browser", "packages/Etcd.Browser", "Etcd.Browser");

    public static OurProgram AppHost { get; } = new("--apphost", "AppHost", "AppHost");

    public string Name => name;

    public Option<FileInfo> Option { get; } =
        new Option<FileInfo>(option) { Description = $"{name} executable to use instead of building one", HelpName = "PATH" }.AcceptExistingOnly();

    public async Task<string> FindAsync(ParseResult typed, CancellationToken stop)
    {
        if (typed.GetValue(Option) is { } given)
            return given.FullName;

        await (_built ??= ProcessFamily.RunAsync(Repository.Root, ["dotnet", "build", "-c", "Release", project], stop));
        return Path.Combine(Repository.Root, project, "bin", "Release", "net11.0", name);
    }
}
