using Etcd.CommandLine;
using Etcd.CommandLine.Output;
using Etcd.Utl.Archives;

namespace Etcd.Ctl.Cluster.Restores;

/// <summary>
/// Uses the cluster's own archive as the pre-restore backup. It has every write except perhaps the latest, so this waits for those.
/// </summary>
/// <param name="archive">The archive.</param>
/// <param name="arguments">The restore arguments that name the archive, without the final revision.</param>
internal sealed class ArchivePreRestoreBackup(ClusterArchive archive, string arguments) : IPreRestoreBackup
{
    private const string Advice = "--backup FILE saves the current state to a file instead, and --no-backup does not keep it";

    // After an error, the leader pauses for 30 s at most. After a restore, it writes the whole state first.
    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(5);

    private ArchiveEnd? _before;

    /// <inheritdoc/>
    public string? Location { get; private set; }

    /// <inheritdoc/>
    public string? File => null;

    /// <inheritdoc/>
    public string Plan => "the archive has the current state";

    /// <inheritdoc/>
    public async Task CheckAsync(long revision, CancellationToken cancellation)
    {
        _before = await archive.FindEndAsync(cancellation)
            ?? throw new CommandFailedException(ExitCodes.Error, $"the archive has nothing of the running cluster. {Advice}");
        if (!await archive.HasAsync(revision, after: null, StallTimeout, cancellation))
            throw Behind(revision);

        // The restore destroys the cluster's own copy, so a listing is not proof enough.
        if (await archive.FindCorruptionAsync(cancellation) is { } damage)
            throw new CommandFailedException(ExitCodes.Error, $"the archive could not restore the current state: {damage}. {Advice}");

        _before = await archive.FindEndAsync(cancellation);
    }

    /// <inheritdoc/>
    public async Task<string> CreateAsync(long revision, CancellationToken cancellation)
    {
        // Preparing a restore has added to the log. An archive that has not grown since is an old one, of a cluster with the same id.
        if (!await archive.HasAsync(revision, _before, StallTimeout, cancellation))
            throw Behind(revision);

        Location = "the archive";
        return $"the archive has the current state, revision {GoText.Number(revision)}";
    }

    /// <inheritdoc/>
    public string? DescribeLostWrites(long replacedRevision) => null;

    /// <inheritdoc/>
    public string DescribePossiblyLostWrites(long keptRevision) =>
        $"that omits any writes after revision {GoText.Number(keptRevision)}. To include them, wait until \"etcdutl archive list\" shows the timeline "
            + "that this restore began, and set --to to the last revision of the cluster's previous timeline";

    /// <inheritdoc/>
    public string UndoArguments(long replacedRevision) => arguments + GoText.Number(replacedRevision);

    private static CommandFailedException Behind(long revision) =>
        new(ExitCodes.Error, $"the archive has not received the current revision {GoText.Number(revision)}; the leader's log says why. {Advice}");
}
