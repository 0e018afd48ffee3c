using Etcd.Interop.Tests;

// See Alone.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]
[assembly: TestCollectionOrderer(typeof(ClustersFirst))]
