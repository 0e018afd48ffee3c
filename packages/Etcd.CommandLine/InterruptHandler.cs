using Etcd.Server.Hosting;

namespace Etcd.CommandLine;

/// <summary>
/// Turns the first Ctrl+C or termination signal into a cancellation, so that a command can clean up, for example by releasing a lock.
/// A second signal ends the process immediately, as the first would without this.
/// </summary>
public sealed class InterruptHandler : IDisposable
{
    private readonly CancellationTokenSource _source;
    private readonly StopSignals _signals;

    /// <summary>Starts listening for signals.</summary>
    /// <param name="cancellation">Also cancels the command.</param>
    public InterruptHandler(CancellationToken cancellation)
    {
        _source = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        _signals = new StopSignals(_ => Stop());
    }

    /// <summary>Cancelled when the command should stop.</summary>
    public CancellationToken Token => _source.Token;

    /// <inheritdoc/>
    public void Dispose()
    {
        _signals.Dispose();
        _source.Dispose();
    }

    private bool Stop()
    {
        bool isFirst = !_source.IsCancellationRequested;
        if (isFirst)
            _source.Cancel();

        return isFirst;
    }
}
