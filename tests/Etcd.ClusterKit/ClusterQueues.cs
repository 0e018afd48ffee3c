namespace Etcd.ClusterKit;

/// <summary>
/// Names of xUnit collections for tests that start clusters. The tests of one queue run one after another. That limits the clusters that run
/// at once, whose members would otherwise hold elections for lack of CPU time.
/// </summary>
internal static class ClusterQueues
{
    /// <summary>The default queue.</summary>
    public const string Main = "clusters in turn";

    /// <summary>Transcripts, which mostly wait, and start over after an unexpected election.</summary>
    public const string Transcripts = "cluster transcripts";

    /// <summary>Tests that mostly wait for members to stop and start.</summary>
    public const string Restarts = "cluster restarts";

    /// <summary>Tests that mostly wait for an archive to stay unchanged.</summary>
    public const string Recoveries = "cluster recoveries";
}
