using Etcd.CommandLine;
using Etcd.CommandLine.Output;
using Etcd.Utl.Archives;

namespace Etcd.Ctl.Cluster.Restores;

/// <summary>
/// Uses the cluster's own archive as the pre-restore backup. It has every write except perhaps the latest, so this waits for those.
/// </summary>
/// <param name="archive">The archive.</param>
/// <param name="arguments">The restore arguments that name the archive, without the final revision.</param>
internal sealed class ArchiveWayBack(ClusterArchive archive, string arguments) : IWayBack
{
    private const string Advice = "--backup FILE saves the current state to a file instead, and --no-backup does not keep it";

    // After an error, the leader pauses for 30 s at most. After a restore, it writes the whole state first.
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private ArchiveEnd? _before;

    /// <inheritdoc/>
    public string? Kept { get; private set; }

    /// <inheritdoc/>
    public string? File => null;

    /// <inheritdoc/>
    public string Plan => "the archive has the current state";

    /// <inheritdoc/>
    public async Task CheckAsync(long revision, CancellationToken cancellation)
    {
        _before = await archive.FindEndAsync(cancellation)
            ?? throw new CommandFailedException(ExitCodes.Error, $"the archive has nothing of the running cluster. {Advice}");
        if (!await archive.HasAsync(revision, after: null, Patience, cancellation))
            throw Behind(revision);

        // The restore destroys the cluster's own copy, so a listing is not proof enough.
        if (await archive.FindDamageAsync(cancellation) is { } damage)
            throw new CommandFailedException(ExitCodes.Error, $"the archive could not restore the current state: {damage}. {Advice}");

        _before = await archive.FindEndAsync(cancellation);
    }

    /// <inheritdoc/>
    public async Task<string> KeepAsync(long revision, CancellationToken cancellation)
    {
        // Preparing a restore has added to the log. An archive that has not grown since is an old one, of a cluster with the same id.
        if (!await archive.HasAsync(revision, _before, Patience, cancellation))
            throw Behind(revision);

        Kept = "the archive";
        return $"the archive has the current state, revision {GoText.Number(revision)}";
    }

    /// <inheritdoc/>
    public string? LostAfter(long replacedRevision) => null;

    /// <inheritdoc/>
    public string MayLackAfter(long keptRevision) =>
        $"that omits any writes after revision {GoText.Number(keptRevision)}. To include them, wait until \"etcdutl archive list\" shows the timeline "
            + "that this restore began, and set --to to the last revision of the cluster's previous timeline";

    /// <inheritdoc/>
    public string ArgumentsAfter(long replacedRevision) => arguments + GoText.Number(replacedRevision);

    private static CommandFailedException Behind(long revision) =>
        new(ExitCodes.Error, $"the archive has not received the current revision {GoText.Number(revision)}; the leader's log says why. {Advice}");
}
