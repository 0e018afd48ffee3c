using System.Diagnostics;
using System.Globalization;

namespace Etcd.Bench.Profile;

/// <summary>Samples the stacks of processes with Linux's <c>perf</c>, while it is switched on.</summary>
internal sealed class StackSampler : IDisposable
{
    private const int SamplesPerSecond = 1999;
    private const int AttemptsMax = 3;

    private static readonly TimeSpan Attaching = TimeSpan.FromSeconds(1);

    private readonly string _file;
    private readonly Process _recording;

    public StackSampler(IReadOnlyList<int> processIds, string folder)
    {
        _file = Path.Combine(folder, $"stacks-{processIds[0]}.perf");
        // perf gives up if a thread ends while it attaches, as idle ones of the pool do.
        for (int attempt = 1; ; attempt++)
        {
            _recording = Start(
                reads: false, "record", "-q", "-g", "-F", $"{SamplesPerSecond}", "--delay=-1", "--control=fd:0", "-o", _file, "-p", string.Join(',', processIds));
            if (!_recording.WaitForExit(Attaching) || attempt == AttemptsMax)
                break;
            _recording.Dispose();
        }
    }

    /// <summary>Settings with which .NET tells <c>perf</c> the names of compiled methods.</summary>
    public static void LetServersBeSampled()
    {
        Environment.SetEnvironmentVariable("DOTNET_PerfMapEnabled", "3");
        Environment.SetEnvironmentVariable("DOTNET_EnableWriteXorExecute", "0");
    }

    /// <summary>Begins or interrupts the sampling.</summary>
    public void Switch(bool isOn)
    {
        try
        {
            _recording.StandardInput.WriteLine(isOn ? "enable" : "disable");
        }
        catch (IOException)
        {
            throw NoSamples();
        }
    }

    /// <summary>Ends the sampling and counts the samples of each step.</summary>
    public Dictionary<ServerStep, int> Stop(CancellationToken cancellationToken)
    {
        using (var interrupt = Process.Start("kill", ["-INT", _recording.Id.ToString(CultureInfo.InvariantCulture)]))
            interrupt.WaitForExit();
        _recording.WaitForExit();
        using Process script = Start(reads: true, "script", "-i", _file, "-F", "comm,ip,sym");
        // What it complains of, such as a missing symbol file, changes no result.
        script.ErrorDataReceived += static (_, _) => { };
        script.BeginErrorReadLine();
        Dictionary<ServerStep, int> found = Count(script.StandardOutput, cancellationToken);
        script.WaitForExit();
        return found;
    }

    /// <summary>Reads samples: a line with the thread, a line for each frame with address and name, and an empty line.</summary>
    /// <exception cref="SetupException">There are none.</exception>
    public static Dictionary<ServerStep, int> Count(TextReader samples, CancellationToken cancellationToken)
    {
        var found = new Dictionary<ServerStep, int>();
        var frames = new List<string>();
        string? thread = null;
        while (samples.ReadLine() is string line)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (thread is null)
            {
                thread = line.Trim();
            }
            else if (line.Length > 0)
            {
                frames.Add(line.TrimStart().Split(' ', 2)[^1]);
            }
            else
            {
                var step = ServerStep.Of(thread, frames);
                found[step] = found.GetValueOrDefault(step) + 1;
                (thread, frames) = (null, []);
            }
        }

        return found.Count > 0 ? found : throw NoSamples();
    }

    public void Dispose()
    {
        if (!_recording.HasExited)
            _recording.Kill();
        _recording.Dispose();
    }

    private static SetupException NoSamples() =>
        new("perf has taken no samples of the servers; it may need root, a lower kernel.perf_event_paranoid, or version 5.10 or later");

    private static Process Start(bool reads, params string[] arguments)
    {
        try
        {
            return Process.Start(new ProcessStartInfo("perf", arguments) { RedirectStandardInput = !reads, RedirectStandardOutput = reads, RedirectStandardError = reads })!;
        }
        catch (System.ComponentModel.Win32Exception e)
        {
            throw new SetupException($"perf cannot be started ({e.Message}); on Debian, the package linux-perf has it");
        }
    }
}
