using Etcd.Protocol.Errors;

namespace Etcd.Server.Commands;

/// <summary>
/// The outcome of one committed command. It is the same on every member, except for <see cref="IsBeyondQuota"/> and for returned keys, which
/// are included only where a client may ask for them.
/// </summary>
internal sealed class ApplyOutcome
{
    /// <summary>Creates the outcome of a successful command whose response has only a revision.</summary>
    /// <param name="revision">The store's revision for the response header.</param>
    public ApplyOutcome(long revision) => Revision = revision;

    /// <summary>Creates the outcome of a successful command.</summary>
    /// <param name="revision">The store's revision for the response header.</param>
    /// <param name="body">The encoded response without its header.</param>
    public ApplyOutcome(long revision, ReadOnlyMemory<byte> body)
    {
        Revision = revision;
        Body = body;
    }

    /// <summary>Creates the outcome of a refused command, which changed only the applied index.</summary>
    /// <param name="error">The reason.</param>
    /// <param name="revision">The store's revision.</param>
    public ApplyOutcome(EtcdError error, long revision)
    {
        Error = error;
        Revision = revision;
    }

    /// <summary>
    /// Creates the outcome of a command that was applied although this member has run out of space, so that it must raise its alarm.
    /// Members may differ in which commands this affects, but not in what they apply. The client gets the normal response: etcd's
    /// error in its place would suggest that nothing was written.
    /// </summary>
    /// <param name="applied">The command's successful outcome.</param>
    public static ApplyOutcome BeyondQuota(ApplyOutcome applied) => new(applied.Revision, applied.Body) { IsBeyondQuota = true };

    /// <summary>
    /// Creates the outcome of a command that was applied, but whose response is not available. etcd's clients get a timeout, which
    /// leaves the result open.
    /// </summary>
    /// <param name="revision">The store's revision.</param>
    public static ApplyOutcome WithoutResponse(long revision) => new(EtcdErrors.Timeout, revision);

    /// <summary>An attempt of a <see cref="RetryableWrite"/> has no effect, because earlier attempts cannot be ruled out.</summary>
    public static ApplyOutcome Stale { get; } = new(EtcdErrors.Timeout, 0);

    /// <summary>An attempt of a <see cref="RetryableWrite"/> has no effect, because the leader would not recognize duplicates.</summary>
    public static ApplyOutcome Unsupported { get; } = new(EtcdErrors.Timeout, 0);

    /// <summary>An attempt of a <see cref="RetryableWrite"/> has no effect, because another request was applied under its id.</summary>
    public static ApplyOutcome Reused { get; } = new(EtcdErrors.Timeout, 0);

    /// <summary>Whether this is the result of a log entry, rather than a refusal or a timeout on the way there.</summary>
    public bool IsFromLog => Revision > 0;

    public bool IsBeyondQuota { get; private init; }

    /// <summary>The revision for the response header.</summary>
    public long Revision { get; }

    /// <summary>
    /// The encoded fields of the response except its header (field 1). The Api writes the header in front of them, so each response is
    /// encoded only once.
    /// </summary>
    public ReadOnlyMemory<byte> Body { get; }

    /// <summary>The reason for refusing the command; otherwise null.</summary>
    public EtcdError? Error { get; }
}
