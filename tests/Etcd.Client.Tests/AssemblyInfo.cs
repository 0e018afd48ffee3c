using Etcd.Client.Tests;
using Etcd.Client.Tests.Errors;
using Etcd.TestKit;

// More than there are processors: many tests wait for a timeout or an election.
[assembly: Xunit.v3.Parallelization(MaxThreads = 4)]
[assembly: TestCollectionOrderer(typeof(FailuresFirst))]

namespace Etcd.Client.Tests;

/// <summary>See <see cref="LongestFirst"/>.</summary>
public sealed class FailuresFirst() : LongestFirst(nameof(ConnectionFailureTests), nameof(ErrorResponseFailureTests));
