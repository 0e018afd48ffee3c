namespace Etcd.Client.Hosting;

/// <summary>Options for registering an instance of a service. The options are named after the service.</summary>
public sealed class EtcdServiceRegistrationOptions
{
    /// <summary>The addresses to register, as URLs or host:port. If empty (the default), those on which the web server listens.</summary>
    public IList<string> Addresses { get; } = [];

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
