namespace Etcd.Server.Primitives;

/// <summary>
/// Creates task completion sources whose continuations never run inside the completing call. They run on the thread pool, or on
/// the synchronization context if there is one. Only the simulator has a context, a new one per event, which decides when
/// everything runs. Its work must not reach the thread pool, where the order is nondeterministic. (Kestrel's frame-writing loop
/// has a context too, but calls no server code.)
/// </summary>
internal static class TaskSource
{
    private static TaskCreationOptions Options =>
        SynchronizationContext.Current is null ? TaskCreationOptions.RunContinuationsAsynchronously : TaskCreationOptions.None;

    public static TaskCompletionSource New() => new(Options);

    public static TaskCompletionSource<T> New<T>() => new(Options);
}
