using Etcd.Protocol.Testing;

namespace Etcd.Client.Hosting;

/// <summary>Tells a test's clock when the group has nothing to do until time passes.</summary>
internal abstract partial class WorkService
{
    private IDisposable? _clockHold;
    private volatile Func<bool> _isBusy = static () => true;

    public sealed override Task StartAsync(CancellationToken cancellationToken)
    {
        _clockHold ??= Time.Control?.HoldWhile(() => ExecuteTask is not { IsCompleted: true } && _isBusy());
        return Time.Track(() => base.StartAsync(cancellationToken));
    }

    /// <summary>Every wait of the main loop for the clock goes through here. Never throws.</summary>
    /// <param name="wait">The wait.</param>
    /// <param name="changed">The change that ends it early, if it waits for the view.</param>
    private async Task IdleAsync(Task wait, Task? changed = null)
    {
        _isBusy = () =>
        {
            lock (Gate)
                return wait.IsCompleted || (changed is not null && (changed.IsCompleted || View.ExpectsChange));
        };
        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
