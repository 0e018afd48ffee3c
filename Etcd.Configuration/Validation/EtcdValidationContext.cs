using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration;

/// <summary>A revision that is about to become visible; see <c>IServiceCollection.ValidateEtcdConfiguration</c>. Safe for concurrent use.</summary>
public sealed class EtcdValidationContext
{
    private readonly System.Collections.Concurrent.ConcurrentQueue<string> _reasons = [];

    /// <summary>Creates a context, for example to test a validator.</summary>
    public EtcdValidationContext(IConfiguration configuration, IServiceProvider services, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        ArgumentNullException.ThrowIfNull(services);
        Configuration = configuration;
        Services = services;
        CancellationToken = cancellationToken;
    }

    /// <summary>The application's whole configuration as it would be with the revision. Valid until the validator returns.</summary>
    public IConfiguration Configuration { get; }

    /// <summary>A scope of the application's services. They still see the current configuration.</summary>
    public IServiceProvider Services { get; }

    /// <summary>Fires after 30 seconds. The revision is then rejected, and retried later.</summary>
    public CancellationToken CancellationToken { get; }

    /// <summary>The reasons given to <see cref="Reject"/>.</summary>
    public IReadOnlyCollection<string> Reasons => _reasons;

    /// <summary>Rejects the revision.</summary>
    /// <param name="reason">Why. It appears in logs and status reports, so it must not quote secrets.</param>
    public void Reject(string reason)
    {
        ArgumentException.ThrowIfNullOrEmpty(reason);
        _reasons.Enqueue(reason);
    }
}
