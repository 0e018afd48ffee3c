namespace Etcd.Configuration.Management;

/// <summary>One call of <see cref="EtcdRolloutOptions.Restart"/>, which may fail, hang or ignore its token. Disposing cancels it.</summary>
internal sealed class RestartRun : IAsyncDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(15);

    private readonly CancellationTokenSource _stopping = new();
    private readonly TimeProvider _clock;

    public RestartRun(Func<CancellationToken, Task> restart, TimeProvider clock)
    {
        _clock = clock;
        Ended = Task.Run(async () =>
        {
            try
            {
                await restart(_stopping.Token).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                Failure = e is EtcdConfigurationException ? e.Message : $"The restart failed with {FailureCause.Of(e)}.";
            }
        });
    }

    /// <summary>Never fails.</summary>
    public Task Ended { get; }

    /// <summary>Why it has failed; null while it runs, or if it has succeeded.</summary>
    public string? Failure { get; private set; }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Ended.WaitAsync(StopTimeout, _clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
