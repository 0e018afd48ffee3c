using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;

namespace Etcd.Configuration.Reloading;

/// <summary>
/// Runs the asynchronous parsers again on a timer, since what they fetch can change without a change in etcd. That is for the keys in use, also while
/// etcd is away or a newer revision is rejected.
/// </summary>
internal sealed class Refresher(ProviderContext context, StateMachine machine, SettingsFactory factory, Fallbacks fallbacks)
{
    private ReloadState State => machine.State;

    public async Task RunAsync(CancellationToken cancellation)
    {
        TimeSpan interval = context.Source.ParserRefreshInterval;
        for (int failures = 0; ; failures = State.RefreshFailure is null ? 0 : failures + 1)
        {
            await Task.Delay(failures == 0 || Backoff.After(failures) > interval ? interval : Backoff.After(failures), context.Source.TimeProvider, cancellation).ConfigureAwait(false);
            if (State.Settings.View is not { } view)
                continue;
            // Outside the gate: a slow vault must not hold up changes.
            ParsedValues parsed = await factory.Parsers.ParseAsync(view, refreshes: true, keeps: true, cancellation).ConfigureAwait(false);
            await machine.Gate.WaitAsync(cancellation).ConfigureAwait(false);
            try
            {
                await RebuildAsync(cancellation).ConfigureAwait(false);
                Note(parsed.FirstFailure);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                Note(e as EtcdConfigurationException ?? new EtcdConfigurationException($"Building the settings failed with {e.GetType()}."));
            }
            finally
            {
                machine.Report();
                machine.Gate.Release();
            }
        }
    }

    public void Note(EtcdConfigurationException? failure)
    {
        if (failure is not null && State.RefreshFailure is null)
            ConfigurationLog.RefreshFailed(context.Log, failure.Message);
        machine.Move(State.EndRefresh(failure));
    }

    /// <exception cref="EtcdConfigurationException">The new values are invalid; the settings are unchanged.</exception>
    private async Task RebuildAsync(CancellationToken cancellation)
    {
        SettingsSnapshot previous = State.Settings;
        if (previous.View is not { } view)
            return;
        SettingsSnapshot next = await factory.BuildAsync(view, cancellation).ConfigureAwait(false) with { Origin = previous.Origin };
        if (!next.ChangedSince(previous).Any())
            return;
        factory.RequireValid(next, previous);
        Attempt? candidate = await factory.RenewAsync(State.View ?? view, cancellation).ConfigureAwait(false);
        machine.ReconsiderCandidate();
        machine.Publish(State.Refresh(next).Try(candidate));
        fallbacks.Save();
    }
}
