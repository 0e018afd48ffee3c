namespace Etcd.Ctl.Cluster.Restores;

/// <summary>A backup of the state that a restore replaces, so that the restore can be undone.</summary>
internal interface IPreRestoreBackup
{
    /// <summary>Where the backup is; null until it has been made.</summary>
    string? Location { get; }

    /// <summary>The backup's file; null if this kind of backup writes no file.</summary>
    string? File { get; }

    /// <summary>A description of the planned backup, for the user.</summary>
    string Plan { get; }

    /// <summary>Checks that the backup can be made, before any other work.</summary>
    /// <param name="revision">The current revision.</param>
    /// <param name="cancellation">Cancels the check.</param>
    /// <exception cref="CommandLine.CommandFailedException">The backup's destination is unusable.</exception>
    Task CheckAsync(long revision, CancellationToken cancellation);

    /// <summary>Makes the backup, right before the state is replaced.</summary>
    /// <param name="revision">The current revision.</param>
    /// <param name="cancellation">Cancels the backup.</param>
    /// <returns>A description of what was done, for the user.</returns>
    /// <exception cref="CommandLine.CommandFailedException">The backup failed.</exception>
    Task<string> CreateAsync(long revision, CancellationToken cancellation);

    /// <summary>Describes the replaced writes that came too late for the backup; null if no write was lost.</summary>
    /// <param name="replacedRevision">The last revision of the replaced state.</param>
    string? DescribeLostWrites(long replacedRevision);

    /// <summary>
    /// Describes the writes that the backup may lack if the switch got no response, so that the replaced revision is unknown.
    /// </summary>
    /// <param name="keptRevision">The revision that was passed to <see cref="CreateAsync"/>.</param>
    string DescribePossiblyLostWrites(long keptRevision);

    /// <summary>The flags and arguments of <c>etcdctl restore</c> that undo the restore.</summary>
    /// <param name="replacedRevision">The last revision of the replaced state.</param>
    string UndoArguments(long replacedRevision);
}
