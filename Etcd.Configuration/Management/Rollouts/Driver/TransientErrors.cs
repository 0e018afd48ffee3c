using Etcd.Client;
using Polly;
using Polly.Retry;

namespace Etcd.Configuration.Management;

/// <summary>Recognizes and retries the errors that a rollout outlasts, such as those of a leader election.</summary>
internal static class TransientErrors
{
    public static bool Includes(EtcdException e) =>
        e is EtcdUnavailableException or EtcdTimeoutException or EtcdCompactedException || e.IsTransient;

    /// <summary>
    /// Creates a pipeline that retries at a fixed interval until it is cancelled. Do not call this while an application
    /// starts, because building a pipeline is slow.
    /// </summary>
    /// <param name="interval">The delay before each retry.</param>
    /// <param name="clock">The clock for the delays.</param>
    /// <param name="mayRetry">An additional condition for each retry.</param>
    public static ResiliencePipeline CreateRetry(TimeSpan interval, TimeProvider clock, Func<bool>? mayRetry = null) =>
        new ResiliencePipelineBuilder { TimeProvider = clock }
            .AddRetry(new RetryStrategyOptions
            {
                ShouldHandle = attempt =>
                {
                    if (attempt.Outcome.Exception is not EtcdException e || !Includes(e) || mayRetry?.Invoke() == false)
                        return PredicateResult.False();

                    // Polly before 8.5.2 would rethrow the transient error, which callers would report instead of the cancellation.
                    attempt.Context.CancellationToken.ThrowIfCancellationRequested();
                    return PredicateResult.True();
                },
                MaxRetryAttempts = int.MaxValue,
                BackoffType = DelayBackoffType.Constant,
                Delay = interval,
            })
            .Build();
}
