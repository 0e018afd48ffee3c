using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.Client.Hosting;

/// <summary>Options for registering an instance of a service. The options are named after the service.</summary>
public sealed class EtcdServiceRegistrationOptions
{
    /// <summary>The addresses to register, as URLs or host:port. If empty (the default), those on which the web server listens.</summary>
    public IList<string> Addresses { get; } = [];

    /// <summary>
    /// Further addresses, by endpoint name: <c>grpc</c> serves <c>http://_grpc.orders</c>. The web server's addresses get their names from
    /// <c>Kestrel:Endpoints</c>.
    /// </summary>
    public IDictionary<string, string> NamedAddresses { get; } = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// Selects the health checks that control the registration: the instance is not registered while any of them is unhealthy. Null
    /// (the default) selects no checks. Leave out checks of dependencies that all instances share, because one failure would
    /// deregister them all.
    /// </summary>
    public Func<HealthCheckRegistration, bool>? HealthChecks { get; set; }

    /// <summary>The time between runs of <see cref="HealthChecks"/>. The default is 5 seconds.</summary>
    public TimeSpan HealthCheckInterval { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Replaces the host in the web server's addresses, for example with the name in its certificate. If null (the default), only a
    /// wildcard is replaced, with an IP address of this machine.
    /// </summary>
    public string? Host { get; set; }

    /// <summary>Must match the callers' <see cref="EtcdServiceDiscoveryOptions.Prefix"/>. The default is <c>services/</c>.</summary>
    public string Prefix { get; set; } = "services/";

    /// <summary>How long a crashed instance stays registered. The default is 10 seconds.</summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(10);
}
