using System.Globalization;
using System.Runtime.CompilerServices;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Management;
using Polly;

namespace Etcd.Configuration;

public sealed partial class EtcdSettingsStore
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan WatchPatience = TimeSpan.FromMinutes(1);

    /// <summary>The prefix of the candidates. Editors need to read and write it. Applications need to read it to take part in rollouts.</summary>
    public string CandidatePrefix => RolloutKeys.Mirror(Prefix);

    /// <summary>
    /// Rolls a plan out gradually. All instances validate it, a growing number of them run it while their health is observed, and
    /// finally one transaction commits it. If anything fails, including this process, the instances return to the current settings
    /// and nothing is stored. With <see cref="EtcdRolloutOptions.Restart"/>, the canaries are the instances that start meanwhile.
    /// </summary>
    /// <param name="plan">The change. During the rollout, only changes of the same settings conflict with it.</param>
    /// <param name="author">The author for the history.</param>
    /// <param name="comment">The comment for the history.</param>
    /// <param name="options">The stages and the bake time; null for the defaults.</param>
    /// <param name="cancellationToken">Aborts the rollout.</param>
    /// <returns>
    /// The final progress, whose phase is <see cref="EtcdRolloutPhase.Committed"/> or <see cref="EtcdRolloutPhase.Aborted"/>.
    /// </returns>
    /// <exception cref="EtcdConfigurationException">
    /// The rollout did not start, because no instance can take part, another rollout is in progress, a safeguard refuses the plan,
    /// or a permission is missing. Or contact with etcd was lost during the commit.
    /// </exception>
    /// <exception cref="EtcdSettingsConflictException">The plan was already out of date.</exception>
    /// <remarks>
    /// A plan without changes is judged by the instances' status reports, so none has to take part. If no instance reports, the
    /// call warns that nothing was checked, and ends as <see cref="EtcdRolloutPhase.Committed"/>. Such a plan
    /// <see cref="EtcdSettingsPlan.Ends">ends</see> the rollouts of its settings. <see cref="EtcdRolloutOptions.Restart"/> is still called,
    /// because it may deploy a new version.
    /// </remarks>
    public Task<EtcdRolloutProgress> RollOutAsync(
        EtcdSettingsPlan plan, string author, string? comment = null,
        EtcdRolloutOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new();
        if (options.Stages is not { Count: > 0 } || options.Stages.Any(static stage => stage is null))
            throw new ArgumentException("A rollout needs at least one stage.", nameof(options));
        if (options.RestartTimeout <= TimeSpan.Zero || options.RestartTimeout > TimeSpan.FromDays(7))
            throw new ArgumentException("The restart timeout must be positive, and at most seven days.", nameof(options));
        return DriveAsync(plan, author, comment, options with { Stages = [.. options.Stages] }, cancellationToken);
    }

    /// <summary>
    /// Asks all running instances whether they accept a plan, without putting it into use. It changes neither the settings nor the
    /// history, and can run concurrently with other checks and rollouts.
    /// </summary>
    /// <param name="plan">The change.</param>
    /// <param name="author">The author in the progress.</param>
    /// <param name="options">The timeout and the progress callback; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>
    /// The final progress, whose phase is <see cref="EtcdRolloutPhase.Checked"/> or <see cref="EtcdRolloutPhase.Aborted"/>. Its
    /// failure is <see cref="EtcdSettingsFailure.Rejected"/> if any instance rejects the plan, and otherwise
    /// <see cref="EtcdSettingsFailure.Timeout"/> if an instance does not respond.
    /// </returns>
    /// <exception cref="EtcdConfigurationException">
    /// A permission is missing. Or the plan has changes, and no instance can take part: <see cref="EtcdSettingsFailure.NoInstances"/>.
    /// </exception>
    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    /// <remarks>
    /// A plan without changes is judged by the instances' status reports, so none has to take part. If no instance reports, the call warns
    /// that nothing was checked, and ends as <see cref="EtcdRolloutPhase.Checked"/>.
    /// </remarks>
    public Task<EtcdRolloutProgress> CheckAsync(
        EtcdSettingsPlan plan, string author, EtcdRolloutOptions? options = null, CancellationToken cancellationToken = default) =>
        DriveAsync(plan, author, null, (options ?? new()) with { Stages = [], Restart = null }, cancellationToken);

    /// <summary>
    /// Lists the reporting instances that read a key of a plan. Those that could take part in its rollout have the role
    /// <see cref="EtcdRolloutRole.Pending"/>, and the others <see cref="EtcdRolloutRole.Outside"/>.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">The user may not read <c>config-status/</c>.</exception>
    public async Task<IReadOnlyList<EtcdRolloutInstance>> GetAffectedInstancesAsync(
        EtcdSettingsPlan plan, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(plan);
        return await DescribeAsync("", [.. plan.Changes.Select(static change => change.Key)], cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the rollouts that would change settings below the prefix, with their candidates. That includes those of enclosing and nested
    /// prefixes, as far as the user may read their history, their candidates or the instances' reports.
    /// </summary>
    public async Task<IReadOnlyList<EtcdRunningRollout>> GetRunningRolloutsAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            try
            {
                FolderSnapshot now = await FolderSnapshot.ReadAsync(_kv, Prefix, 0, cancellationToken).ConfigureAwait(false);
                return await FindRolloutsAsync(now, null, cancellationToken).ConfigureAwait(false);
            }
            catch (EtcdCompactedException)
            {
                // Compacted between the reads; retry at a newer revision.
            }
        }
    }

    /// <summary>Returns the rollout that is in progress for exactly this prefix, whoever drives it; null if there is none.</summary>
    public async Task<EtcdRolloutProgress?> GetRolloutProgressAsync(CancellationToken cancellationToken = default) =>
        await RolloutRecords.ReadStatusAsync(_kv, Prefix, cancellationToken).ConfigureAwait(false) is { Status.Progress: var progress }
            ? progress with { Instances = await DescribeAsync(progress.Id, progress.Keys, cancellationToken).ConfigureAwait(false) }
            : null;

    /// <summary>
    /// Yields the progress of the running rollout twice a second, ending with its final state. Yields nothing if no rollout is
    /// running. Once it has seen a rollout, it tolerates an outage of up to a minute.
    /// </summary>
    public async IAsyncEnumerable<EtcdRolloutProgress> WatchRolloutAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        EtcdRolloutProgress? last = null;
        long readStarted = 0;
        // The rollout may outlive an outage, and its end is in the history either way.
        ResiliencePipeline retry = TransientErrors.CreateRetry(
            WatchInterval, _clock, () => last is not null && _clock.GetElapsedTime(readStarted) < WatchPatience);
        while (await ReadAsync(GetRolloutProgressAsync).ConfigureAwait(false) is { } progress && progress.Id == (last ?? progress).Id)
        {
            yield return last = progress;
            await Task.Delay(WatchInterval, _clock, cancellationToken).ConfigureAwait(false);
        }

        if (last is not null)
        {
            yield return RolloutRecords.EndOf(
                last, await ReadAsync(GetHistoryAsync).ConfigureAwait(false), "Its history was deleted.", EtcdSettingsFailure.Other);
        }

        async Task<T> ReadAsync<T>(Func<CancellationToken, Task<T>> read)
        {
            readStarted = _clock.GetTimestamp();
            return await retry.ExecuteAsync(token => new ValueTask<T>(read(token)), cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Aborts the rollout that is in progress. The instances return to the current settings immediately, even if the process that
    /// drives the rollout hangs.
    /// </summary>
    /// <param name="author">Who aborts it, for the history.</param>
    /// <param name="comment">Why, for the history.</param>
    /// <param name="id">The rollout that is meant; null for whichever is in progress.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>False if there is no such rollout, for example because it has just been committed.</returns>
    public async Task<bool> AbortRolloutAsync(string author, string? comment = null, string? id = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(author);
        id ??= (await RolloutRecords.ReadStatusAsync(_kv, Prefix, cancellationToken).ConfigureAwait(false))?.Status.Progress.Id;
        string reason = string.IsNullOrEmpty(comment) ? $"Aborted by {author}." : $"Aborted by {author}: {comment}";
        return id is not null
            && await RolloutRecords.AbortAsync(_kv, Prefix, id, reason, EtcdSettingsFailure.Aborted, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Asks the driver to end the current stage's bake time. The stage still fails if its instances are unhealthy.</summary>
    /// <param name="all">Whether to skip the later stages too, and commit.</param>
    /// <param name="id">The rollout that is meant; null for whichever is in progress.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>False if no such rollout is in a stage.</returns>
    public Task<bool> PromoteRolloutAsync(bool all = false, string? id = null, CancellationToken cancellationToken = default) =>
        PromoteAsync(all, id, null, cancellationToken);

    /// <summary>Like <see cref="PromoteRolloutAsync"/>, but only for a stage that somebody has looked at, and not for the next.</summary>
    /// <param name="id">The rollout.</param>
    /// <param name="stage">Its stage, as in <see cref="EtcdRolloutProgress.Stage"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>False if that stage has ended.</returns>
    public Task<bool> PromoteStageAsync(string id, int stage, CancellationToken cancellationToken = default) =>
        PromoteAsync(all: false, id ?? throw new ArgumentNullException(nameof(id)), stage, cancellationToken);

    private async Task<bool> PromoteAsync(bool all, string? id, int? stage, CancellationToken cancellationToken)
    {
        if (await RolloutRecords.ReadStatusAsync(_kv, Prefix, cancellationToken).ConfigureAwait(false)
                is not ({ } item, { Progress: { Phase: EtcdRolloutPhase.Baking } progress })
            || (progress.Id, progress.Stage) != (id ?? progress.Id, stage ?? progress.Stage))
        {
            return false;
        }

        string request = all ? RolloutKeys.PromoteAll : progress.Stage.ToString(CultureInfo.InvariantCulture);
        EtcdTxn promote = new EtcdTxn().If(EtcdCompare.CreateRevision(item.Key).EqualTo(item.CreateRevision))
            .Then(EtcdOp.Put(RolloutKeys.Promotion(Prefix), request, new EtcdPutOptions { Lease = item.Lease }));
        return (await _kv.CommitAsync(promote, null, cancellationToken).ConfigureAwait(false)).Succeeded;
    }

    internal Task<EtcdRunningRollout[]> FindRolloutsAsync(FolderSnapshot now, FolderSnapshot? history, CancellationToken cancellation) =>
        new RolloutFinder(_kv, now, Parents, Reports).FindAsync(history, cancellation);

    private Task<EtcdRolloutProgress> DriveAsync(
        EtcdSettingsPlan plan, string author, string? comment, EtcdRolloutOptions options, CancellationToken cancellation)
    {
        RequireOwn(plan);
        ArgumentException.ThrowIfNullOrEmpty(author);
        if (options.Bake < TimeSpan.Zero || options.Bake > TimeSpan.FromDays(7) || options.CheckTimeout <= TimeSpan.Zero)
            throw new ArgumentException("The bake time must be between zero and seven days, and the check timeout positive.", nameof(options));
        var driver = new RolloutDriver(_client, this, options, _clock);
        return options.Stages.Count == 0 ? ReviewAndCheckAsync() : driver.RunAsync(plan, author, comment, cancellation);

        async Task<EtcdRolloutProgress> ReviewAndCheckAsync()
        {
            await ReviewAsync(plan, cancellation).ConfigureAwait(false);
            return await driver.RunCheckAsync(plan, author, cancellation).ConfigureAwait(false);
        }
    }

    private async Task<EtcdRolloutInstance[]> DescribeAsync(string rollout, IReadOnlyList<string> keys, CancellationToken cancellation) =>
        [.. FleetInstance.Of(await ReadClaimsAsync(cancellation).ConfigureAwait(false), rollout, keys)
            .Select(static instance => instance.Describe())];
}
