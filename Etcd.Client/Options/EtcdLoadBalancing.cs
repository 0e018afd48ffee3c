namespace Etcd.Client;

/// <summary>How a client chooses among its healthy endpoints.</summary>
public enum EtcdLoadBalancing
{
    /// <summary>
    /// Spread calls over the nearest endpoints, and send exactly-once writes to the leader if it is among them. The client measures the distances with
    /// health checks.
    /// </summary>
    Nearest,

    /// <summary>Spread all calls over all endpoints.</summary>
    RoundRobin,
}
