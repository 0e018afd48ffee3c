using Etcd.Interop.Tests;

// See Alone.
[assembly: CollectionBehavior(MaxParallelThreads = 5)]
[assembly: TestCollectionOrderer(typeof(ClustersFirst))]
