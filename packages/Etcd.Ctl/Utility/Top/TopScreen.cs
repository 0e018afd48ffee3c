using Etcd.CommandLine.Output;

namespace Etcd.Ctl.Utility.Top;

/// <summary>
/// A full-screen view that is redrawn repeatedly, and restores the terminal's content afterwards. If stdout is not a terminal, the
/// frames are printed one after another.
/// </summary>
internal sealed class TopScreen : IDisposable
{
    private const string OtherScreen = "\e[?1049h\e[?25l";
    private const string FirstScreen = "\e[?25h\e[?1049l";
    private const string Home = "\e[H";
    private const string ClearLine = "\e[K";
    private const string ClearRest = "\e[J";

    private static readonly TimeSpan KeyInterval = TimeSpan.FromMilliseconds(50);

    private readonly ByteOutput _output;
    private readonly bool _isTerminal = !Console.IsOutputRedirected;

    public TopScreen(ByteOutput output)
    {
        _output = output;
        if (_isTerminal)
            _output.Write(OtherScreen);
    }

    /// <summary>Draws as many lines as fit.</summary>
    public void Show(IReadOnlyCollection<string> lines)
    {
        if (_isTerminal)
        {
            (int width, int height) = (Console.WindowWidth, Console.WindowHeight);
            string[] visible = [.. lines.Append("").Append("q ends").Take(height).Select(l => (l.Length > width ? l[..width] : l) + ClearLine)];
            _output.Write(Home + string.Join('\n', visible) + ClearRest);
        }
        else
        {
            _output.Write(string.Concat(lines.Select(l => l + "\n")) + "\n");
        }

        _output.Flush();
    }

    /// <summary>Waits until the next frame is due.</summary>
    /// <returns>False if the user has quit.</returns>
    public async Task<bool> WaitAsync(TimeSpan time, CancellationToken cancellation)
    {
        long started = TimeProvider.System.GetTimestamp();
        while (!cancellation.IsCancellationRequested)
        {
            if (_isTerminal && !Console.IsInputRedirected && Console.KeyAvailable && Console.ReadKey(intercept: true).KeyChar is 'q' or 'Q')
                return false;

            TimeSpan left = time - TimeProvider.System.GetElapsedTime(started);
            if (left <= TimeSpan.Zero)
                return true;

            await Task.Delay(left < KeyInterval ? left : KeyInterval, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return false;
    }

    public void Dispose()
    {
        if (_isTerminal)
            _output.Write(FirstScreen);

        _output.Flush();
    }
}
