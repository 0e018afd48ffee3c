using Etcd.Server.Lifecycle.Bootstrap;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// The listeners of a process, and the member that serves them. <see cref="MemberDriver"/> makes one call at a time.
/// </summary>
internal interface IMemberPorts
{
    /// <summary>Opens the peer port, unless it is open. Until there is a member, only the process's status responds there.</summary>
    Task ListenAsync();

    /// <summary>Responds to clients and probes as live but not ready, until <see cref="ServeAsync"/>. It may be called again.</summary>
    Task ServeIdleAsync();

    /// <summary>Opens the data directory, which may take long.</summary>
    ServerMember Open(ClusterBootstrap bootstrap);

    /// <summary>Starts the member, and gives it all ports.</summary>
    Task ServeAsync(ServerMember member);

    /// <summary>Refuses new calls. Completes when the pending ones have ended.</summary>
    Task CloseClientsAsync();

    /// <summary>Closes all ports of a member that has been disposed of.</summary>
    Task CloseAsync();
}
