using Etcd.TestKit;

namespace Etcd.Interop.Tests;

/// <summary>
/// Tests of clusters: one after another, so that members do not elect a leader because another cluster takes their time, but beside tests of single members.
/// </summary>
[CollectionDefinition(Name)]
public sealed class SerialClusterCollection
{
    public const string Name = "clusters in turn";

    /// <summary>A second queue beside the first, for transcripts: they mostly wait, and start over after an unexpected election.</summary>
    public const string Transcripts = "cluster transcripts";

    /// <summary>A third queue, for tests that mostly wait for members to stop and start.</summary>
    public const string Restarts = "cluster restarts";

    /// <summary>A fourth queue, for tests that mostly wait for an archive to stay unchanged.</summary>
    public const string Recoveries = "cluster recoveries";
}

/// <summary>See <see cref="LongestFirst"/>.</summary>
public sealed class ClustersFirst() : LongestFirst(
    SerialClusterCollection.Name, SerialClusterCollection.Restarts, SerialClusterCollection.Recoveries, SerialClusterCollection.Transcripts,
    nameof(Comparison.OwnEtcdctlTranscriptTests), nameof(Comparison.OwnTranscriptTests), nameof(Comparison.OwnDocumentedTranscriptTests));
