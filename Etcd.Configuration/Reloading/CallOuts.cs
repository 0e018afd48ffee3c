using Etcd.Configuration.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Reloading;

/// <summary>
/// Runs the application's code for a provider: listeners, validators, parsers and callbacks. No revision is applied meanwhile, so code that does not
/// return is reported as such. One call at a time, apart from checks; any thread may ask about it.
/// </summary>
/// <param name="patience">How long a call may take before it counts as blocked.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">The log.</param>
internal sealed class CallOuts(TimeSpan patience, TimeProvider clock, ILogger log)
{
    private static readonly TimeSpan PatienceAtShutdown = TimeSpan.FromSeconds(1);

    [ThreadStatic]
    private static CallOuts? _checking;

    private readonly Lock _gate = new();
    private volatile Call? _current;

    /// <summary>True inside <see cref="RunForCheck"/>.</summary>
    public static bool IsChecking => _checking is not null;

    /// <summary>Called on a timer's thread when a call begins to count as blocked.</summary>
    public Action? OnBlocked { private get; set; }

    /// <summary>True inside a call: waiting for the provider would deadlock, and a listener already sees the new settings.</summary>
    public bool IsOnThisThread => _current?.Thread == Thread.CurrentThread || _checking == this;

    public bool IsRunning => _current is not null;

    /// <summary>Describes a call that is blocked; null if there is none.</summary>
    public EtcdConfigurationException? Blockage => _current is { } call && call.IsBlocked
        ? new EtcdConfigurationException($"{call.What} of the application has not returned for {patience}, and holds up all further changes.")
        : null;

    public void Run(string what, Action code) => Run(what, () =>
    {
        code();
        return true;
    });

    /// <param name="what">The kind of code, as the start of a sentence.</param>
    /// <param name="code">The code.</param>
    public T Run<T>(string what, Func<T> code)
    {
        var call = new Call(what, Thread.CurrentThread);
        _current = call;
        ITimer slow = clock.CreateTimer(_ => NoteBlocked(call), null, patience, Timeout.InfiniteTimeSpan);
        try
        {
            return code();
        }
        finally
        {
            End(call);
            slow.Dispose();
        }
    }

    /// <summary>Runs code for a check. Nothing but that check waits for it, so it never counts as blocked.</summary>
    public T RunForCheck<T>(string what, Func<T> code)
    {
        using ITimer slow = clock.CreateTimer(_ => ConfigurationLog.CheckHangs(log, what, patience), null, patience, Timeout.InfiniteTimeSpan);
        _checking = this;
        try
        {
            return code();
        }
        finally
        {
            _checking = null;
        }
    }

    /// <summary>
    /// Ends the wait of a call that is still blocked at shutdown. .NET disposes of configuration and options only after their listeners have
    /// returned, so the process would never exit.
    /// </summary>
    /// <returns>False if the call is still running.</returns>
    public async Task<bool> InterruptAsync()
    {
        if (_current is not { } call || await EndsAsync(call).ConfigureAwait(false))
            return true;
        lock (_gate)
        {
            if (_current == call && !call.IsInterrupted)
            {
                call.IsInterrupted = true;
                ConfigurationLog.Interrupted(log, call.What);
                call.Thread.Interrupt();
            }
        }

        return await EndsAsync(call).ConfigureAwait(false);
    }

    // Under the lock, so that the call's own thread, which goes on to report, cannot end it meanwhile.
    private void NoteBlocked(Call call)
    {
        lock (_gate)
        {
            if (_current != call)
                return;
            call.IsBlocked = true;
            ConfigurationLog.Blocked(log, call.What, patience);
            OnBlocked?.Invoke();
        }
    }

    private static async Task<bool> EndsAsync(Call call)
    {
        await call.Ended.Task.WaitAsync(PatienceAtShutdown, TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return call.Ended.Task.IsCompleted;
    }

    // An interrupt that came too late must not hit the next user of this pool thread.
    private void End(Call call)
    {
        try
        {
            lock (_gate)
                _current = null;
            if (call.IsInterrupted)
                Thread.Sleep(0);
        }
        catch (ThreadInterruptedException)
        {
            _current = null;
        }

        call.Ended.SetResult();
    }

    private sealed class Call(string what, Thread thread)
    {
        public string What => what;

        public Thread Thread => thread;

        public bool IsBlocked { get; set; }

        public bool IsInterrupted { get; set; }

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
