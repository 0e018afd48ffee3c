using System.Globalization;
using Etcd.CommandLine.Commands;

namespace Etcd.CommandLine.Output;

/// <summary>Reports the progress of long work, one line every few seconds. Short work prints nothing.</summary>
/// <param name="output">Receives the lines, usually stderr.</param>
/// <param name="clock">The clock.</param>
public sealed class Progress(Action<string> output, TimeProvider clock)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);

    private long _last = clock.GetTimestamp();

    /// <summary>An instance that reports nothing.</summary>
    public static Progress None { get; } = new(static _ => { }, TimeProvider.System);

    /// <summary>Creates an instance that reports on a command's stderr.</summary>
    public static Progress Of(Invocation call) => new(call.Terminal.Error.WriteLine, TimeProvider.System);

    /// <summary>Reports the progress, if a line is due.</summary>
    /// <param name="done">The amount that is done.</param>
    /// <param name="total">The total amount.</param>
    /// <param name="what">The unit that is counted.</param>
    public void Report(long done, long total, string what)
    {
        if (clock.GetElapsedTime(_last) < Interval)
            return;

        _last = clock.GetTimestamp();
        output(string.Create(CultureInfo.InvariantCulture, $"{done} of {total} {what} ({100.0 * done / Math.Max(1, total):f0} %)"));
    }
}
