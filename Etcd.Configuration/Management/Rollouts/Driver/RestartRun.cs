namespace Etcd.Configuration.Management;

/// <summary>One call of <see cref="EtcdRolloutOptions.Restart"/>, which may fail, hang or ignore its token. Disposing cancels it.</summary>
internal sealed class RestartRun(EtcdRolloutOptions options, TimeProvider clock) : IAsyncDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(15);

    private readonly CancellationTokenSource _stopping = new();
    private Task? _call;

    public bool HasStarted => _call is not null;

    public bool IsRunning => _call is { IsCompleted: false } && !_stopping.IsCancellationRequested;

    /// <summary>Why it has failed; null while it runs, or if it has succeeded.</summary>
    public string? Failure { get; private set; }

    public void Start() => _call = Task.Run(async () =>
    {
        try
        {
            await options.Restart!(_stopping.Token).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Failure = e is EtcdConfigurationException ? e.Message : $"The restart failed with {FailureCause.Of(e)}.";
        }
    });

    /// <summary>Waits for the call, and cancels it after the timeout.</summary>
    /// <returns>Why it has failed or was cancelled; null if it has succeeded.</returns>
    public async Task<string?> FinishAsync(CancellationToken cancellation)
    {
        if (IsRunning)
            await _call!.WaitAsync(options.RestartTimeout, clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        string? failure = IsRunning ? $"The program did not exit within {options.RestartTimeout.TotalSeconds:0.#} s, and was stopped." : Failure;
        await DisposeAsync().ConfigureAwait(false);
        return failure;
    }

    public async ValueTask DisposeAsync()
    {
        if (!IsRunning)
            return;
        await _stopping.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _call!.WaitAsync(StopTimeout, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
