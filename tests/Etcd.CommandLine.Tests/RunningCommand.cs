using System.IO.Pipelines;
using System.Text;
using Etcd.CommandLine.Output;
using Etcd.Ctl;

namespace Etcd.CommandLine.Tests;

/// <summary>An etcdctl command that runs in this process until it is disposed of, or ends by itself.</summary>
internal sealed class RunningCommand : IAsyncDisposable
{
    private readonly CancellationTokenSource _ending = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
    private readonly Pipe _input = new();
    private readonly Pipe _output = new();
    private readonly StreamReader _lines;
    private readonly MemoryStream _error = new();
    private readonly Task<int> _running;

    public RunningCommand(params string[] arguments)
    {
        _lines = new StreamReader(_output.Reader.AsStream());
        var terminal = new Terminal(new(_input.Reader.AsStream()), new ByteOutput(_output.Writer.AsStream()), new ByteOutput(_error), new Dictionary<string, string>());
        _running = Task.Run(() => new EtcdctlCommand().RunAsync(arguments, terminal, _ending.Token));
    }

    /// <summary>Waits for more lines of its stdout.</summary>
    public async Task<string[]> ReadAsync(int lines)
    {
        var read = new List<string>();
        while (read.Count < lines)
            read.Add(await _lines.ReadLineAsync(TestContext.Current.CancellationToken).AsTask().WaitAsync(Patience) ?? throw new EndOfStreamException());

        return [.. read];
    }

    /// <summary>Writes a line to its stdin.</summary>
    public async Task WriteAsync(string line) => await _input.Writer.WriteAsync(Encoding.UTF8.GetBytes(line + "\n"), TestContext.Current.CancellationToken);

    /// <summary>Ends its stdin, and waits for its end.</summary>
    public async Task<(int ExitCode, string Error)> EndAsync()
    {
        await _input.Writer.CompleteAsync();
        return await WaitForEndAsync();
    }

    /// <summary>Waits for its end.</summary>
    public async Task<(int ExitCode, string Error)> WaitForEndAsync()
    {
        int exitCode = await _running.WaitAsync(Patience);
        return (exitCode, Encoding.UTF8.GetString(_error.ToArray()));
    }

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _input.Writer.CompleteAsync();
        await ((Task)_running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _lines.Dispose();
        _ending.Dispose();
        await _error.DisposeAsync();
    }
}
