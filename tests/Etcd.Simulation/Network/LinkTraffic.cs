namespace Etcd.Simulation.Network;

/// <summary>The replication traffic that one member has sent to another since the start of the run.</summary>
internal record struct LinkTraffic(long AppendBytes, int Snapshots, long SnapshotBytes);
