using Etcd.Browser.Stores;
using Microsoft.AspNetCore.Components;

namespace Etcd.Browser.Layout;

/// <summary>A part of a page that reads the store. Its reads and its polling end when it is closed.</summary>
public abstract class LiveComponent : ComponentBase, IDisposable
{
    private readonly CancellationTokenSource _closing = new();

    [Inject]
    private protected Store Store { get; set; } = default!;

    private protected CancellationToken Closed => _closing.Token;

    [Inject]
    private Polling Polling { get; set; } = default!;

    public virtual void Dispose()
    {
        _closing.Cancel();
        GC.SuppressFinalize(this);
    }

    /// <summary>Reads and renders periodically. See <see cref="Polling.RunAsync"/>.</summary>
    private protected void Poll(Func<Task> read, TimeSpan? interval = null, Func<bool>? restsIf = null) =>
        _ = Polling.RunAsync(read, StateHasChanged, Closed, interval, restsIf);

    /// <summary>Renders periodically, for what changes with time alone, such as an age.</summary>
    private protected void RedrawPeriodically() => Poll(static () => Task.CompletedTask);
}
