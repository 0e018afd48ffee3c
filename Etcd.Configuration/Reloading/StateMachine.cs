using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reporting;
using Etcd.Configuration.Validation;

namespace Etcd.Configuration.Reloading;

/// <summary>
/// Holds a provider's only state, and shows it to the application. Any thread may read it. Only the holder of <see cref="Gate"/> changes it,
/// or <see cref="OnBlocked"/> while the holder cannot return from the application's code. So read the state again after calling such code.
/// </summary>
internal sealed class StateMachine(ProviderContext context, StatusReporter? reporter)
{
    private const string Blocking = "A listener or validator did not return while it was in use.";

    private volatile ReloadState _state = new ReloadState().Link(new HostLink(IsAwaited: context.Source.HasHost));
    private volatile Announcement? _announced;
    private long _version;
    private long _notifiedAt;

    /// <summary>Held while settings are read, replaced and announced.</summary>
    public SemaphoreSlim Gate { get; } = new(1, 1);

    public ReloadState State => _state;

    /// <summary>The latest state whose listeners have had their turn to read it.</summary>
    public Announcement? Announced => _announced;

    /// <summary>Incremented before and after each replacement of the settings, so it is odd during one.</summary>
    public long Version => Volatile.Read(ref _version);

    /// <summary>Called when the verdict on a candidate may have changed.</summary>
    public Action ReconsiderCandidate { get; set; } = static () => { };

    /// <summary>Takes a step that changes no visible value.</summary>
    public void Move(ReloadState next) => _state = next;

    /// <summary>Takes a step and makes its values visible, without notifying the listeners.</summary>
    public void Replace(ReloadState next)
    {
        _state = next;
        Interlocked.Increment(ref _version);
        context.Provider.Show(next.Visible);
        Interlocked.Increment(ref _version);
    }

    /// <summary>Takes a step, and notifies the listeners if that changes a setting.</summary>
    public void Publish(ReloadState next, bool isNew = false)
    {
        Attempt? abandoned = State.Attempt is { Phase: AttemptPhase.Abandoned } ? State.Attempt : null;
        Attempt? previous = abandoned ?? State.Running;
        SettingsSnapshot before = State.Visible;
        Replace(abandoned is null ? next : next.Try(abandoned.Refuse(Blocking)));
        bool endsCandidate = previous is not null && State.Running is null;
        if (endsCandidate)
            ConfigurationLog.CandidateEnded(context.Log, previous!.Candidate.Id, next.Revision);
        if (abandoned is not null || (isNew && previous is null) || State.Visible.ChangedSince(before).Any())
        {
            State.Host.Health?.OnSettingsChanged(endsCandidate);
            Notify();
        }

        _announced = new(State, _notifiedAt);
    }

    public void Notify()
    {
        _notifiedAt = Version;
        // After disposal, notify no one: the listeners may be gone.
        if (context.Stopping.IsCancellationRequested)
            return;
        try
        {
            context.CallOuts.Run("A change listener", context.Provider.NotifyListeners);
        }
        catch (Exception e) when (State.Running is { } running)
        {
            ConfigurationLog.ListenerFailed(context.Log, e);
            Publish(State.Try(running.Refuse($"A change listener failed with {e.GetBaseException().GetType()}.")));
            ReconsiderCandidate();
            return;
        }
        catch (Exception e)
        {
            // A listener failed; the next revision must still be applied. It may have been IOptionsMonitor, which binds on notification.
            if (new AggregateException(e).Flatten().InnerExceptions.FirstOrDefault(BrokenRule.IsFromOptions) is { } thrown)
            {
                string rule = BrokenRule.Describe(thrown, []);
                Move(State.BreakOptions(
                    new OptionsFailure("the application's options", thrown, rule, State.Settings, _ => true).Blame(State.LastAccepted)
                    ?? new EtcdConfigurationException($"The settings are not valid for the application's options: {rule}")));
                ConfigurationLog.OptionsFailed(context.Log, State.OptionsFailure!.Message);
                return;
            }

            ConfigurationLog.ListenerFailed(context.Log, e);
        }

        Move(State.Accept());
    }

    public void Report()
    {
        ReloadState state = State;
        _announced = new(state, _notifiedAt);
        Exception? problem = context.CallOuts.Blockage ?? state.OptionsFailure;
        if (!state.Host.IsAwaited)
            reporter?.Report(state.Revision, state.View?.ContentRevision ?? 0, state.Rejection?.Message, problem?.Message);
    }

    /// <summary>Nothing can take the gate until the blocked code returns, and it may hang because of the candidate.</summary>
    public void OnBlocked()
    {
        if (State.Running is { } running)
        {
            Replace(State.Try(running.Abandon(Blocking)));
            ConfigurationLog.CandidateRefused(context.Log, running.Candidate.Id, Blocking);
        }

        Report();
    }

    /// <summary>A state, and the version at which the listeners were last notified.</summary>
    public sealed record Announcement(ReloadState State, long Version);
}
