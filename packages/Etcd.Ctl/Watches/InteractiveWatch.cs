using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Watches;

/// <summary>Reads watch commands from stdin, line by line, and prints the watches' responses in between.</summary>
internal sealed class InteractiveWatch(ServerConnection server, Terminal terminal, EnvironmentWatchKeys keys)
{
    private readonly List<KeyWatch> _watches = [];

    /// <summary>Runs until a watch fails or stdin ends, which etcdctl also treats as an error.</summary>
    /// <exception cref="CommandFailedException">Always.</exception>
    public async Task RunAsync(CancellationToken cancellation)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var shown = new List<Task>();
        try
        {
            while (await ReadLineAsync(shown) is { } line)
            {
                if (WordSplitter.Split(line) is [var verb, .. var arguments])
                    await DoAsync(line, verb, arguments, shown, ending.Token);
                else
                    Tell($"Invalid command: {line} (watch and progress supported)");
            }
        }
        finally
        {
            await ending.CancelAsync();
            await Task.WhenAll(shown).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        throw new CommandFailedException(ExitCodes.InvalidInput, "error reading watch request line: EOF");
    }

    private async Task<string?> ReadLineAsync(List<Task> shown)
    {
        // A read of stdin blocks its thread.
        Task<string?> line = Task.Run(terminal.Input.ReadLine, CancellationToken.None);
        while (await Task.WhenAny([line, .. shown]) is var ended && ended != line)
        {
            shown.Remove(ended);
            await ended;
        }

        return await line;
    }

    private async Task DoAsync(string line, string verb, string[] arguments, List<Task> shown, CancellationToken cancellation)
    {
        if (verb == "progress")
        {
            foreach (KeyWatch watch in _watches)
                await watch.AskForProgressAsync(cancellation);
        }
        else if (verb != "watch")
        {
            Tell($"Invalid command {line} (only support watch)");
        }
        else if (arguments.Length == 0 && keys.Key.Length == 0)
        {
            Tell($"Invalid command {line} (command type or key is not provided)");
        }
        else if (OrderOf(line, arguments) is { } order)
        {
            KeyWatch watch = order.Start(server);
            _watches.Add(watch);
            shown.Add(order.ShowAsync(server, watch, terminal, cancellation));
        }
    }

    private WatchSpec? OrderOf(string line, string[] arguments)
    {
        try
        {
            var command = new WatchCommand();
            Invocation call = command.Read(arguments, terminal);
            return command.SpecOf(call, keys);
        }
        catch (Exception e) when (e is UsageException or CommandFailedException)
        {
            Tell($"Invalid command {line} ({e.Message})");
            return null;
        }
    }

    private void Tell(string text) => terminal.Error.WriteLine(text);
}
