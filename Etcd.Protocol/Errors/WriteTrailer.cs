namespace Etcd.Protocol.Errors;

/// <summary>The trailer in which a failed call of oncepb.KV reports what became of the write.</summary>
internal static class WriteTrailer
{
    /// <summary>The trailer's name.</summary>
    public const string Key = "etcd-write";

    /// <summary>The error is the result of the write. No attempt will have another one.</summary>
    public const string Final = "final";

    /// <summary>The write entered the log, but this member does not have its response.</summary>
    public const string Lost = "lost";

    /// <summary>This attempt has no effect: the member or its leader does not remember the writes back to its position.</summary>
    public const string Stale = "stale";

    /// <summary>This attempt has no effect: the leader is etcd.</summary>
    public const string Unsupported = "unsupported";
}
