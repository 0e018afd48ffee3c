// Each class has servers of its own, and each case their whole keyspace to itself. Two classes at a time would take each other's time, and with it that
// of the leases.
[assembly: Xunit.v3.Parallelization(Mode = Xunit.Sdk.ParallelMode.None)]
