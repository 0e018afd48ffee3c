using System.Diagnostics;
using System.Threading.Channels;
using Etcd.Protocol.Testing;

namespace Etcd.Configuration.Reloading;

/// <summary>
/// The mailbox of the <see cref="ReloadLoop"/>, and the only way to reach it: other threads send events and read the current
/// state. Thread-safe.
/// </summary>
internal sealed class ReloadPort(ReloadState initial, TimeProvider clock)
{
    // Every sender waits for its event, which bounds the queue. An idle loop starts on the sender's thread.
    private readonly Channel<Envelope> _events = Channel.CreateUnbounded<Envelope>(new() { AllowSynchronousContinuations = true });
    private volatile ReloadState _state = initial;

    /// <summary>Only the loop sets it.</summary>
    public ReloadState State { get => _state; set => _state = value; }

    /// <summary>True from before the application can read an overlay until after it no longer can.</summary>
    public bool MayShowOverlay { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public ChannelReader<Envelope> Events => _events.Reader;

    /// <summary>Completes once the loop has handled the event. Cancelling ends only the wait.</summary>
    public Task<bool> SendAsync(ReloadEvent e, CancellationToken cancellation) => Post(e, null).WaitAsync(cancellation);

    /// <summary>
    /// As <see cref="SendAsync"/>, but runs the application's callbacks on this thread for as long as the loop has any ready. With
    /// many providers in a process, switching threads makes each change 25% slower.
    /// </summary>
    public Task<bool> SendAndServeAsync(ReloadEvent e, CancellationToken cancellation)
    {
        var calls = Channel.CreateUnbounded<Action>(new() { SingleReader = true });
        Task<bool> result = Post(e, calls.Writer);
        do
        {
            while (calls.Reader.TryRead(out Action? call))
                call();
        }
        while (calls.Writer.TryComplete());
        return result.WaitAsync(cancellation);
    }

    public async Task SendLaterAsync(ReloadEvent e, TimeSpan delay, CancellationToken cancellation)
    {
        await Task.Delay(delay, clock.ForRetries, cancellation).ConfigureAwait(false);
        await SendAsync(e, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Blocks until the loop has handled the event, and meanwhile runs the application's code that it needs. That is for a caller that holds
    /// locks of the service provider.
    /// </summary>
    public bool Send(ReloadEvent e)
    {
        var calls = Channel.CreateUnbounded<Action>(new() { AllowSynchronousContinuations = true });
        Task<bool> result = Post(e, calls.Writer);
        while (!result.IsCompleted)
        {
            if (calls.Reader.TryRead(out Action? call))
            {
                call();
                continue;
            }

            Task next = Task.WhenAny(result, calls.Reader.WaitToReadAsync().AsTask());
            clock.Control?.BeforeBlocking(next);
            next.GetAwaiter().GetResult();
        }

        return result.GetAwaiter().GetResult();
    }

    /// <summary>Later events are cancelled.</summary>
    public void Close() => _events.Writer.TryComplete();

    private Task<bool> Post(ReloadEvent e, ChannelWriter<Action>? sender)
    {
        var envelope = new Envelope(e, Activity.Current, sender);
        if (!_events.Writer.TryWrite(envelope))
            envelope.Result.SetCanceled();
        return envelope.Result.Task;
    }

    /// <param name="Event">The event.</param>
    /// <param name="Activity">The sender's span.</param>
    /// <param name="Sender">Receives the application's callbacks if the sender's thread should run them; otherwise null.</param>
    public sealed record Envelope(ReloadEvent Event, Activity? Activity, ChannelWriter<Action>? Sender)
    {
        public TaskCompletionSource<bool> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
