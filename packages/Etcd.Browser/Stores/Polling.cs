using System.Diagnostics;
using Microsoft.AspNetCore.Components.Server.Circuits;

namespace Etcd.Browser.Stores;

/// <summary>
/// Refreshes the parts of one open page periodically, on the page's synchronization context. It pauses while the web browser is disconnected,
/// because Blazor keeps a closed page for minutes.
/// </summary>
internal sealed partial class Polling(Store store, ILogger<Polling> logger) : CircuitHandler
{
    private const int RestPerRead = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RestMax = TimeSpan.FromMinutes(1);

    private volatile bool _isDisconnected;

    /// <summary>Reads and renders until cancelled.</summary>
    /// <param name="read">Reads what the page shows.</param>
    /// <param name="render">Shows it.</param>
    /// <param name="cancellationToken">Cancelled when the part is closed.</param>
    /// <param name="interval">The pause between reads; two seconds by default.</param>
    /// <param name="restsIf">Whether the last read succeeded. If so, its cost extends the pause, so that it keeps no member busy.</param>
    public async Task RunAsync(
        Func<Task> read, Action render, CancellationToken cancellationToken, TimeSpan? interval = null, Func<bool>? restsIf = null)
    {
        using IDisposable untraced = Untraced.Begin();
        try
        {
            for (TimeSpan rest = default, previous = default; ;)
            {
                await Task.Delay((interval ?? Interval) + (rest < RestMax ? rest : RestMax), cancellationToken);
                if (_isDisconnected)
                    continue;

                long start = Stopwatch.GetTimestamp();
                // Each try of a rejected password would delay that user's real sign-ins.
                if (!store.IsRefused)
                    await TryAsync(read, cancellationToken);

                TimeSpan cost = restsIf?.Invoke() == true ? Stopwatch.GetElapsedTime(start) : default;
                // The shorter of two reads counts, because one that succeeds may still have waited for an outage to end.
                (rest, previous) = ((cost < previous ? cost : previous) * RestPerRead, cost);
                render();
            }
        }
        catch (OperationCanceledException)
        {
            // The page is closed.
        }
    }

    public override Task OnConnectionUpAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        _isDisconnected = false;
        return Task.CompletedTask;
    }

    public override Task OnConnectionDownAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        _isDisconnected = true;
        return Task.CompletedTask;
    }

    [LoggerMessage(LogLevel.Warning, "A page could not be refreshed.")]
    private static partial void LogFailure(ILogger logger, Exception exception);

    // Pages show the failures that they expect. An unexpected failure must not stop their updates.
    private async Task TryAsync(Func<Task> read, CancellationToken cancellationToken)
    {
        try
        {
            await read();
        }
        catch (Exception e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            LogFailure(logger, e);
        }
    }
}
