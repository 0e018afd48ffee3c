using Etcd.Server.Hosting;

namespace Etcd.CommandLine;

/// <summary>
/// Lets a command end in order when it is interrupted (Ctrl+C) or terminated: it gives back a lock, for instance. Without this, the process just ends,
/// as it does when it is interrupted once more.
/// </summary>
public sealed class Interruption : IDisposable
{
    private readonly CancellationTokenSource _source;
    private readonly StopSignals _signals;

    /// <summary>Starts to listen.</summary>
    /// <param name="cancellation">Ends the command too.</param>
    public Interruption(CancellationToken cancellation)
    {
        _source = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        _signals = new StopSignals(_ => Stop());
    }

    /// <summary>Fires when the command is to end.</summary>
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
