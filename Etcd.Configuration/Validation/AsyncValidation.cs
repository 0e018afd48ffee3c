namespace Etcd.Configuration.Validation;

/// <summary>Waits for the application's asynchronous validators, because options are built synchronously.</summary>
internal static class AsyncValidation
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <exception cref="ValidatorTimeoutException">The validator took longer than <see cref="Timeout"/>.</exception>
    public static T Run<T>(Func<CancellationToken, Task<T>> validate)
    {
        using var limit = new CancellationTokenSource(Timeout);

        // It starts on this thread, which may hold locks of the service provider, but must not resume here.
        SynchronizationContext? outer = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            return validate(limit.Token).WaitAsync(limit.Token).GetAwaiter().GetResult();
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            throw new ValidatorTimeoutException();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outer);
        }
    }
}

internal sealed class ValidatorTimeoutException() : TimeoutException($"A validator took longer than {AsyncValidation.Timeout}.");
