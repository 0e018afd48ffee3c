using Etcd.Interop.Tests;
using Etcd.TestKit;

// These tests mostly wait for processes.
[assembly: Xunit.v3.Parallelization(MaxThreads = 3)]
[assembly: TestCollectionOrderer(typeof(ClustersFirst))]

namespace Etcd.Interop.Tests;

/// <summary>See <see cref="LongestFirst"/>.</summary>
public sealed class ClustersFirst() : LongestFirst(
    ClusterQueues.Main, ClusterQueues.Transcripts,
    nameof(Comparison.OwnEtcdctlTranscriptTests), nameof(Comparison.OwnTranscriptTests), nameof(Comparison.OwnDocumentedTranscriptTests));
