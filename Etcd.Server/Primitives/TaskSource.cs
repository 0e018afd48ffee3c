namespace Etcd.Server.Primitives;

/// <summary>
/// Creates tasks that other code completes. Nothing that waits for one runs inside of the completing call: it continues on the thread pool or, where
/// there is a synchronization context, on that. Only the simulator has one, a new one per event, which decides when everything runs; its work must
/// not reach the thread pool, where the order is left to chance. (Kestrel's loop that writes frames has one too, but calls no code of the server.)
/// </summary>
internal static class TaskSource
{
    private static TaskCreationOptions Options =>
        SynchronizationContext.Current is null ? TaskCreationOptions.RunContinuationsAsynchronously : TaskCreationOptions.None;

    public static TaskCompletionSource New() => new(Options);

    public static TaskCompletionSource<T> New<T>() => new(Options);
}
