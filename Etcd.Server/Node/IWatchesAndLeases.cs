using Etcd.Server.Lease;
using Etcd.Server.Watch;

namespace Etcd.Server.Node;

/// <summary>Watches and leases for the API. Thread-safe.</summary>
internal interface IWatchesAndLeases
{
    WatchHub Watches { get; }

    /// <summary>For reads and renewals only; grants and revokes must be proposed.</summary>
    LeaseManager Leases { get; }
}
