namespace Etcd.Server.Primitives;

/// <summary>The results of a lease's renewal other than its TTL, which is positive. Members exchange these numbers.</summary>
internal static class RenewalResult
{
    /// <summary>The renewal has no result yet.</summary>
    public const long Unknown = 0;

    /// <summary>The lease does not exist.</summary>
    public const long Gone = -1;

    /// <summary>The results before the first unknown one.</summary>
    public static long[] KnownPrefix(ReadOnlySpan<long> results) => results[..(results.IndexOf(Unknown) is >= 0 and var at ? at : ^0)].ToArray();
}
