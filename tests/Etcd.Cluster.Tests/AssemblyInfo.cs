using Etcd.Cluster.Tests;
using Etcd.TestKit;

// One for each queue of clusters.
[assembly: Xunit.v3.Parallelization(MaxThreads = 3)]
[assembly: TestCollectionOrderer(typeof(ClustersFirst))]

namespace Etcd.Cluster.Tests;

/// <summary>See <see cref="LongestFirst"/>.</summary>
public sealed class ClustersFirst() : LongestFirst(ClusterQueues.Recoveries, ClusterQueues.Restarts, ClusterQueues.Main);
