using Etcd.Client;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Clients that repeat a call until they are disposed, whether or not it fails.</summary>
internal sealed class RepeatedCallLoad : IAsyncDisposable
{
    private readonly CancellationTokenSource _end = new();
    private readonly Task _all;

    public RepeatedCallLoad(int clients, TimeSpan pause, Func<CancellationToken, Task> call) =>
        _all = Task.WhenAll(Enumerable.Range(0, clients).Select(_ => Task.Run(() => RepeatAsync(pause, call))));

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _all;
        _end.Dispose();
    }

    private async Task RepeatAsync(TimeSpan pause, Func<CancellationToken, Task> call)
    {
        while (!_end.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(pause, _end.Token);
                await call(_end.Token);
            }
            catch (Exception e) when (e is EtcdException or OperationCanceledException)
            {
                // The test causes failures on purpose.
            }
        }
    }
}
