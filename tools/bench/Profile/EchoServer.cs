using System.Diagnostics;
using System.Globalization;
using Etcd.Bench.Load;

namespace Etcd.Bench.Profile;

/// <summary>A process that runs <see cref="EchoCommand"/>: what a call costs before the server has done anything.</summary>
internal sealed class EchoServer : IDisposable
{
    private readonly Process _process;

    /// <param name="server">The server's executable. If .NET runs it, the echo gets the same settings of the runtime.</param>
    public EchoServer(string server)
    {
        string settings = server + ".runtimeconfig.json";
        string[] same = File.Exists(settings) ? ["--runtimeconfig", settings] : [];
        _process = Process.Start(
            new ProcessStartInfo("dotnet", ["exec", .. same, typeof(EchoServer).Assembly.Location, EchoCommand.Name]) { RedirectStandardOutput = true })!;
        Port = int.Parse(_process.StandardOutput.ReadLine() ?? throw new LoadFailedException("the echo did not start"), CultureInfo.InvariantCulture);
    }

    public int Port { get; }

    public int ProcessId => _process.Id;

    public void Dispose()
    {
        _process.Kill();
        _process.Dispose();
    }
}
