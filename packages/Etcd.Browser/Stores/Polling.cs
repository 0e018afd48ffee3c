namespace Etcd.Browser.Stores;

/// <summary>Refreshes a page periodically, on the page's synchronization context.</summary>
internal static class Polling
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>Reads and renders until cancelled.</summary>
    public static async Task RunAsync(Func<Task> read, Action render, CancellationToken cancellationToken, TimeSpan? interval = null)
    {
        using IDisposable untraced = Untraced.Begin();
        try
        {
            while (true)
            {
                await Task.Delay(interval ?? Interval, cancellationToken);
                await read();
                render();
            }
        }
        catch (OperationCanceledException)
        {
            // The page is closed.
        }
    }
}
