namespace Etcd.Server.Primitives;

/// <summary>Why a restore into the running cluster is refused.</summary>
internal enum RestoreRefusal
{
    /// <summary>The file is corrupt, incomplete or not a snapshot.</summary>
    Damaged,

    /// <summary>There is no prepared snapshot with this id (any more).</summary>
    NotFound,

    /// <summary>A member cannot participate at the moment.</summary>
    NotNow,

    /// <summary>A member runs etcd, which cannot take part.</summary>
    NotSupported,

    /// <summary>A member has no room for the snapshot.</summary>
    NoSpace,
}

/// <summary>A restore into the running cluster was refused, with nothing changed.</summary>
/// <param name="why">The kind of refusal.</param>
/// <param name="message">The cause, for the operator.</param>
/// <param name="inner">What failed, if anything did.</param>
internal sealed class RestoreException(RestoreRefusal why, string message, Exception? inner = null) : Exception(message, inner)
{
    public RestoreRefusal Why { get; } = why;
}
