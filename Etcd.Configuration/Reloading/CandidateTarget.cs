using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Effects;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Rollouts;
using Etcd.Configuration.Rollouts.Instance;
using Etcd.Protocol.Testing;
using static Etcd.Configuration.Reloading.LoadFailures;

namespace Etcd.Configuration.Reloading;

/// <summary>Validates, runs and withdraws the candidates of rollouts.</summary>
internal sealed class CandidateTarget(ProviderContext context, StateMachine machine, SettingsFactory factory, Loader loader, EffectReporter effects)
    : ICandidateTarget
{
    private static readonly TimeSpan CommitReadTimeout = TimeSpan.FromSeconds(2);

    // A check takes turns with reloads, for validators that are not thread-safe. One that takes longer continues beside them.
    private static readonly TimeSpan CheckTurn = TimeSpan.FromMilliseconds(500);

    public HostHealth? Health => State.Host.Health;

    private ReloadState State => machine.State;

    public RolloutReport WithEffects(RolloutReport report) => effects.DescribeCandidate(report);

    public async Task<(CandidateState? State, string? Reason)> CheckAsync(Candidate candidate, CancellationToken cancellation)
    {
        Task<Attempt> trying;
        await machine.Gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (State is not { Host.IsAwaited: false, View: { } view })
                return default;
            SettingsFactory own = factory.ForCheck();
            trying = Task.Run(() => own.TryAsync(candidate, view, cancellation), cancellation);
            await ((Task)trying).WaitAsync(CheckTurn, context.Source.TimeProvider.ForDeadlines, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            machine.Gate.Release();
        }

        return (await trying.WaitAsync(cancellation).ConfigureAwait(false)).Verdict;
    }

    public async Task<(CandidateState? State, string? Reason)> OfferAsync(Candidate candidate, Action? beforeUse, CancellationToken cancellation)
    {
        await machine.Gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (State.Attempt is { Phase: AttemptPhase.Abandoned })
                machine.Publish(State);
            // While it runs, each revision brings it up to date.
            if (State.Running is { } running)
                return running.Verdict;
            if (State is not { Host.IsAwaited: false, View: { } view })
                return default;

            Attempt attempt = Remembered(candidate, view) ?? await factory.TryAsync(candidate, view, cancellation).ConfigureAwait(false);
            machine.Move(State.Try(attempt));
            if (attempt.Phase == AttemptPhase.Valid && beforeUse is not null)
            {
                beforeUse();
                ConfigurationLog.CandidateUsed(context.Log, candidate.Id, context.Provider.Name);
                machine.Publish(State.Try(attempt.RunIfValid()));
            }

            return State.Attempt!.Verdict;
        }
        finally
        {
            machine.Gate.Release();
        }
    }

    public async Task WithdrawAsync(bool mayBeCommitted, CancellationToken cancellation)
    {
        StoreView? newest = mayBeCommitted && State.Running is not null ? await TryReadAsync(cancellation).ConfigureAwait(false) : null;
        await machine.Gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (State.Running is { } running && newest is not null && State.View is { } known && newest.ClusterId == known.ClusterId
                && newest.Revision > known.Revision && !SettingsFactory.Fits(running.Candidate, newest))
            {
                await loader.AdoptAsync(newest, null, cancellation).ConfigureAwait(false);
            }
        }
        catch (EtcdConfigurationException e)
        {
            loader.SetProblem(e);
        }
        finally
        {
            try
            {
                machine.Publish(State.Try(null));
            }
            finally
            {
                machine.Gate.Release();
            }
        }
    }

    private async Task<StoreView?> TryReadAsync(CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(CommitReadTimeout, context.Source.TimeProvider.ForDeadlines);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            return await context.Reader.ReadAsync(limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && (IsFailure(e) || e is OperationCanceledException))
        {
            return null;
        }
    }

    private Attempt? Remembered(Candidate candidate, StoreView view) => State.Attempt is { } last && last.Candidate.Id == candidate.Id
        && (last.Phase == AttemptPhase.Refused || (last.View == view.ContentRevision && last.Host == State.Host)) ? last : null;
}
