using Etcd.Interop.Tests;

// See Alone.
[assembly: CollectionBehavior(MaxParallelThreads = 6)]
[assembly: TestCollectionOrderer(typeof(ClustersFirst))]
