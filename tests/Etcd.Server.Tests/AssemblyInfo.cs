using Etcd.Server.Tests;
using Etcd.TestKit;

// More than there are processors: many tests wait for a timeout or an election.
[assembly: Xunit.v3.Parallelization(MaxThreads = 4)]
[assembly: TestCollectionOrderer(typeof(ClustersFirst))]

namespace Etcd.Server.Tests;

/// <summary>See <see cref="LongestFirst"/>.</summary>
public sealed class ClustersFirst() : LongestFirst(nameof(Clusters.ClusterTests), nameof(Admission.CallMemoryTests));
