using System.Threading.Channels;
using Etcd.Configuration.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Reloading;

/// <summary>
/// Runs the application's code for a provider: listeners, validators, parsers and callbacks. The reload loop waits for one call
/// at a time, so a call that does not return is reported as blocked. Any thread may query its state.
/// </summary>
/// <param name="patience">How long a call may take before it counts as blocked.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">The log.</param>
internal sealed class UserCallbackRunner(TimeSpan patience, TimeProvider clock, ILogger log)
{
    private static readonly TimeSpan PatienceAtShutdown = TimeSpan.FromSeconds(1);

    [ThreadStatic]
    private static UserCallbackRunner? _detached;

    private volatile Call? _current;

    /// <summary>True inside <see cref="RunDetachedAsync"/>.</summary>
    public static bool IsDetached => _detached is not null;

    /// <summary>True inside a call: waiting for the provider would deadlock, and a listener already sees the new settings.</summary>
    public bool IsOnThisThread => _current?.Thread == Thread.CurrentThread || _detached == this;

    public bool IsRunning => _current is not null;

    /// <summary>Describes a call that is blocked; null if there is none.</summary>
    public EtcdConfigurationException? Blockage => _current is { Overdue.Task.IsCompleted: true } call
        ? new($"{call.What} of the application has not returned for {patience}, and holds up all further changes.")
        : null;

    /// <param name="what">The kind of code, as the start of a sentence.</param>
    /// <param name="code">The code.</param>
    /// <param name="thread">The queue of the thread to run it on; null for the pool.</param>
    /// <returns>Its result, and a task that completes if it begins to count as blocked.</returns>
    public (Task<T> Result, Task Overdue) Start<T>(string what, Func<T> code, ChannelWriter<Action>? thread)
    {
        var result = new TaskCompletionSource<T>();
        Call call = _current = new Call(what, result.Task);
        if (thread?.TryWrite(Run) != true)
            ThreadPool.QueueUserWorkItem(static run => run(), (Action)Run, preferLocal: true);
        return (result.Task, call.Overdue.Task);

        void Run()
        {
            try
            {
                result.SetResult(RunHere(call, code));
            }
            catch (Exception e)
            {
                result.TrySetException(e);
            }
        }
    }

    /// <summary>Runs code that the loop does not wait for, so it never counts as blocked.</summary>
    public Task<T> RunDetachedAsync<T>(string what, Func<T> code) => Task.Run(() =>
    {
        using ITimer slow = clock.CreateTimer(_ => ConfigurationLog.CheckHangs(log, what, patience), null, patience, Timeout.InfiniteTimeSpan);
        _detached = this;
        try
        {
            return code();
        }
        finally
        {
            _detached = null;
        }
    });

    /// <summary>Waits briefly for the current call. Returns false if it is still running.</summary>
    public async Task<bool> EndsSoonAsync()
    {
        Task result = _current?.Result ?? Task.CompletedTask;
        await result.WaitAsync(PatienceAtShutdown, TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return result.IsCompleted;
    }

    private T RunHere<T>(Call call, Func<T> code)
    {
        call.Thread = Thread.CurrentThread;
        ITimer? slow = null;
        try
        {
            slow = clock.CreateTimer(_ => NoteOverdue(call), null, patience, Timeout.InfiniteTimeSpan);
            return code();
        }
        finally
        {
            _current = null;
            slow?.Dispose();
        }
    }

    private void NoteOverdue(Call call)
    {
        if (_current != call)
            return;
        ConfigurationLog.Blocked(log, call.What, patience);
        call.Overdue.TrySetResult();
    }

    private sealed class Call(string what, Task result)
    {
        public string What => what;

        public Task Result => result;

        public Thread? Thread { get; set; }

        public TaskCompletionSource Overdue { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
