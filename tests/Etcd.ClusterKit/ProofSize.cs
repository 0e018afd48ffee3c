namespace Etcd.ClusterKit;

/// <summary>How much a proof does: little in every run, the whole with ETCD_PROOF=full.</summary>
internal static class ProofSize
{
    /// <summary>Whether the whole is asked for.</summary>
    public static bool IsFull { get; } = Environment.GetEnvironmentVariable("ETCD_PROOF") == "full";

    /// <summary>One of two sizes.</summary>
    public static int Of(int normal, int full) => IsFull ? full : normal;
}
