using Etcd.Server.Archive;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>
/// Keeps empty members from founding a cluster over their own archive, and restores it with --auto-restore. The archive is read in the background,
/// because a store may take long to fail, and the member must go on asking its peers.
/// </summary>
internal sealed class ArchiveGuard(ServerOptions options, IFileSystem files, RecoveryEndpoint recovery, CancellationToken cancellation) : IFoundingGuard
{
    private const string ToStartEmpty = "To start empty, give all members another --initial-cluster-token or --archive";
    private const string Checking = "reading the archive";

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryPauseMax = TimeSpan.FromMinutes(10);

    private readonly TimeProvider _clock = TimeProvider.System;
    private Task<Finding>? _looking;
    private long _lookedAt;
    private Finding _found = new(Checking) { PreventsRestore = false };
    private volatile bool _allows;

    /// <inheritdoc/>
    public bool Allows => _allows;

    /// <inheritdoc/>
    /// <remarks>Each attempt restarts the member with a new guard, so the failure is known before the archive has been read again.</remarks>
    public string Advice => recovery.Failure is not { } failure ? _found.Advice
        : !options.AutoRestore || _found.PreventsRestore ? $"restoring the archive has failed: {failure}. Now: {_found.Advice}"
        : $"restoring the archive has failed, and will be tried again: {failure}. To restore an earlier point, run \"{ProgramName.Server} recover --to REVISION\". {ToStartEmpty}";

    private bool MayRetry => recovery.Failures is not ( > 0 and var count, var at)
        || _clock.GetElapsedTime(at).TotalSeconds >= Math.Min(RetryPauseMax.TotalSeconds, RetryPause.TotalSeconds * Math.Pow(2, count - 1));

    /// <inheritdoc/>
    public void Check(bool leads)
    {
        if (_looking is { IsCompleted: true })
        {
            _found = _looking.GetAwaiter().GetResult();
            (_looking, _lookedAt, _allows) = (null, _clock.GetTimestamp(), _found.IsClear);
            if (leads && options.AutoRestore && MayRetry && _found.Restorable is { } end)
                recovery.TryOrder(end.AsSource(new RecoveryOrder(RecoveryOrder.NewMember(), end.Timeline.Name.ClusterId)));
        }

        if (!_allows && _looking is null && (_lookedAt == 0 || _clock.GetElapsedTime(_lookedAt) >= ClusterArchive.QuietTime(options) / 4))
        {
            Finding before = _found;
            _looking = LongWork.RunAsync(() => Look(before), cancellation);
        }
    }

    private Finding Look(Finding before)
    {
        string place = options.Archive.Name;
        try
        {
            using var archive = new ClusterArchive(options, files, cancellation);
            Lineage[] own = archive.Own(archive.Lineages());
            if (own is not [var only])
            {
                return own.Length == 0 ? new Finding("") { IsClear = true } : new Finding(
                    $"the archive {place} has several histories of this cluster: {string.Join("; ", own.Select(static l => ClusterArchive.Describe(l.Current)))}. "
                    + $"To restore one, run \"{ProgramName.Server} recover --timeline TIMELINE\". {ToStartEmpty}");
            }

            string activity = ClusterArchive.ActivityOf(own);
            bool isSame = activity == before.Activity;
            long since = isSame ? before.Since : _clock.GetTimestamp();
            bool isQuiet = _clock.GetElapsedTime(since) >= ClusterArchive.QuietTime(options);
            bool isWritten = !isQuiet && (isSame ? before.IsWritten : before.Activity is not null);
            string advice = isWritten
                ? $"a running cluster is writing this cluster's data to the archive {place}. If these members are a copy, give them their own --archive"
                : $"the archive {place} has this cluster's data: {ClusterArchive.Describe(only.Current)}. " + (options.AutoRestore
                    ? "The first member by name restores it, if nobody is writing it"
                    : $"To restore it, run \"{ProgramName.Server} recover\", or set --auto-restore for all members. {ToStartEmpty}");
            return new Finding(advice)
            {
                Activity = activity,
                Since = since,
                IsWritten = isWritten,
                PreventsRestore = isWritten,
                Restorable = isQuiet ? before.Restorable ?? archive.EndOf(only, only.Current) : null,
            };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new Finding($"the archive {place} may have this cluster's data, but cannot be read: {e.Message}. To start empty, give all members another --archive, or none");
        }
    }

    private sealed record Finding(string Advice)
    {
        public bool IsClear { get; init; }

        public string? Activity { get; init; }

        /// <summary>When <see cref="Activity"/> was first seen.</summary>
        public long Since { get; init; }

        public bool IsWritten { get; init; }

        /// <summary>Whether waiting alone will not lead to a restore.</summary>
        public bool PreventsRestore { get; init; } = true;

        public ArchiveEnd? Restorable { get; init; }
    }
}
