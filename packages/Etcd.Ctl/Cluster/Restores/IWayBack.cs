namespace Etcd.Ctl.Cluster.Restores;

/// <summary>Where the state is kept that a restore replaces.</summary>
internal interface IWayBack
{
    /// <summary>Where it is kept; null before it is.</summary>
    string? Kept { get; }

    /// <summary>The file that has it; null if none is made.</summary>
    string? File { get; }

    /// <summary>What will be done, for people.</summary>
    string Plan { get; }

    /// <summary>Finds out before all other work whether it can be kept there.</summary>
    /// <param name="revision">The present revision.</param>
    /// <param name="cancellation">Cancels it.</param>
    /// <exception cref="CommandLine.CommandFailedException">It cannot.</exception>
    Task CheckAsync(long revision, CancellationToken cancellation);

    /// <summary>Keeps the state, right before it is replaced.</summary>
    /// <param name="revision">The present revision.</param>
    /// <param name="cancellation">Cancels it.</param>
    /// <returns>What was done, for people.</returns>
    /// <exception cref="CommandLine.CommandFailedException">It could not be kept.</exception>
    Task<string> KeepAsync(long revision, CancellationToken cancellation);

    /// <summary>Says which writes were replaced that are not kept, because they came after that; null if there are none.</summary>
    /// <param name="replacedRevision">The last revision of the replaced state.</param>
    string? LostAfter(long replacedRevision);

    /// <summary>Says which writes the way back may lack if the switch got no response, so that the replaced revision is unknown.</summary>
    /// <param name="keptRevision">The revision that was given to <see cref="KeepAsync"/>.</param>
    string MayLackAfter(long keptRevision);

    /// <summary>The flags and arguments of <c>etcdctl restore</c> that bring the state back.</summary>
    /// <param name="replacedRevision">Its last revision.</param>
    string ArgumentsAfter(long replacedRevision);
}
