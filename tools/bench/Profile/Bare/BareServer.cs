using System.Diagnostics;
using System.Globalization;
using Etcd.Bench.Load;

namespace Etcd.Bench.Profile.Bare;

/// <summary>The processes that run <see cref="BareCommand"/>, one or a cluster of three: what a call costs at least with the server's packages.</summary>
internal sealed class BareServer : IDisposable
{
    private readonly List<Process> _processes = [];
    private readonly string[] _sameSettings;

    /// <param name="server">The server's executable. If .NET runs it, these processes get the same settings of the runtime.</param>
    /// <param name="folder">Where puts are kept; null for an echo.</param>
    /// <param name="isCluster">Whether there are three members.</param>
    public BareServer(string server, string? folder, bool isCluster = false)
    {
        string settings = server + ".runtimeconfig.json";
        _sameSettings = File.Exists(settings) ? ["--runtimeconfig", settings] : [];
        try
        {
            Ports = folder is null ? [ReadPort(Start())] : isCluster ? StartCluster(folder) : [ReadPort(Start(folder))];
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>The ports for clients, the leader's first.</summary>
    public IReadOnlyList<int> Ports { get; }

    public IReadOnlyList<int> ProcessIds => [.. _processes.Select(process => process.Id)];

    public void Dispose()
    {
        foreach (Process process in _processes)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }
    }

    private static int ReadPort(Process process) =>
        int.Parse(process.StandardOutput.ReadLine() ?? throw new LoadFailedException("the bare server did not start"), CultureInfo.InvariantCulture);

    private int[] StartCluster(string folder)
    {
        Process leader = Start(FolderOf(0), BareCommand.Leads.Name);
        string peerPort = ReadPort(leader).ToString(CultureInfo.InvariantCulture);
        int first = ReadPort(Start(FolderOf(1), BareCommand.Follows.Name, peerPort));
        int second = ReadPort(Start(FolderOf(2), BareCommand.Follows.Name, peerPort));
        return [ReadPort(leader), first, second];

        string FolderOf(int member) => Directory.CreateDirectory(Path.Combine(folder, $"bare-{member}")).FullName;
    }

    private Process Start(params string[] arguments)
    {
        string[] command = ["exec", .. _sameSettings, typeof(BareServer).Assembly.Location, BareCommand.Name, .. arguments];
        _processes.Add(Process.Start(new ProcessStartInfo("dotnet", command) { RedirectStandardOutput = true })!);
        return _processes[^1];
    }
}
