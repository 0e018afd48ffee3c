using System.Diagnostics;
using System.Globalization;
using Etcd.Bench.Load;

namespace Etcd.Bench.Profile.Bare;

/// <summary>A process that runs <see cref="BareCommand"/>: what a call costs at least with the server's packages.</summary>
internal sealed class BareServer : IDisposable
{
    private readonly Process _process;

    /// <param name="server">The server's executable. If .NET runs it, this process gets the same settings of the runtime.</param>
    /// <param name="folder">Where puts are kept; null for an echo.</param>
    public BareServer(string server, string? folder)
    {
        string settings = server + ".runtimeconfig.json";
        string[] same = File.Exists(settings) ? ["--runtimeconfig", settings] : [];
        string[] command = folder is null ? [BareCommand.Name] : [BareCommand.Name, folder];
        _process = Process.Start(
            new ProcessStartInfo("dotnet", ["exec", .. same, typeof(BareServer).Assembly.Location, .. command]) { RedirectStandardOutput = true })!;
        Port = int.Parse(_process.StandardOutput.ReadLine() ?? throw new LoadFailedException("the bare server did not start"), CultureInfo.InvariantCulture);
    }

    public int Port { get; }

    public int ProcessId => _process.Id;

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}
