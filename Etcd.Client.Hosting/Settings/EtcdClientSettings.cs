using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.Client.Hosting;

/// <summary>
/// Settings for an application's etcd client, its health check and its telemetry. They are read while the application is built: from the section
/// <c>Aspire:Etcd:Client</c>, then from the subsection with the client's name, then from the connection string of that name. Later ones override
/// earlier ones. The sections also take every option of a connection string, such as <c>Timeout</c>, <c>TokenFile</c> or <c>Tls:CaFile</c>.
/// </summary>
/// <example>
/// <code>
/// builder.AddEtcdClient("etcd", settings =&gt;
/// {
///     settings.Endpoints.Add("http://localhost:2379");
///     settings.DisableHealthChecks = true;
/// });
/// </code>
/// </example>
public sealed class EtcdClientSettings
{
    /// <summary>The configuration section.</summary>
    public const string SectionName = "Aspire:Etcd:Client";

    /// <summary>A list of URIs, or <c>Endpoints=..;Username=..;Password=..</c>; see <see cref="EtcdClientOptions.Parse"/>.</summary>
    [PasswordPropertyText(true)]
    public string? ConnectionString { get; set; }

    /// <summary>The members' client addresses, used if <see cref="ConnectionString"/> contains none.</summary>
    [SuppressMessage("Usage", "CA2227:Collection properties should be read only", Justification = "Settings are bound from configuration.")]
    public IList<string> Endpoints { get; set; } = [];

    /// <summary>The user name, used if <see cref="ConnectionString"/> contains none.</summary>
    public string? Username { get; set; }

    /// <summary>The user's password.</summary>
    [PasswordPropertyText(true)]
    public string? Password { get; set; }

    /// <summary>A file with the user's password, instead of <see cref="Password"/>; see <see cref="EtcdClientOptions.PasswordFile"/>.</summary>
    /// <remarks>A password in the connection string takes precedence.</remarks>
    public string? PasswordFile { get; set; }

    /// <summary>Whether to add no health check. False by default.</summary>
    public bool DisableHealthChecks { get; set; }

    /// <summary>Whether to leave the client's spans out of OpenTelemetry. False by default.</summary>
    public bool DisableTracing { get; set; }

    /// <summary>Whether to leave the client's metrics out of OpenTelemetry. False by default.</summary>
    public bool DisableMetrics { get; set; }

    /// <summary>The timeout for a health check; null (the default) for one that fits a probe of one second. See <see cref="EtcdHealthCheck"/>.</summary>
    public TimeSpan? HealthCheckTimeout { get; set; }

    /// <summary>
    /// What the health check reports in an outage; null (the default) for Unhealthy. All instances see the same outage, so choose Degraded if
    /// they can serve without etcd.
    /// </summary>
    public HealthStatus? HealthCheckFailureStatus { get; set; }

    /// <summary>The tags of the health check, by which a probe selects it. None by default.</summary>
    [SuppressMessage("Usage", "CA2227:Collection properties should be read only", Justification = "Settings are bound from configuration.")]
    public IList<string> HealthCheckTags { get; set; } = [];

    /// <summary>The sections' further options, by their keys in a connection string.</summary>
    internal Dictionary<string, string> Options { get; } = [];

    /// <summary>Applies the sections' options, except for tokens, and then the connection string.</summary>
    internal void ApplyOptionsTo(EtcdClientOptions options)
    {
        foreach ((string name, string value) in Options.Where(static option => !ClientSettingsReader.IsToken(option.Key)))
            ClientSettingsReader.Apply(options, name, value);
        if (!string.IsNullOrWhiteSpace(ConnectionString))
            options.ApplyConnectionString(ConnectionString);
    }

    /// <summary>Applies the connection settings to the client's options.</summary>
    /// <param name="options">The options.</param>
    /// <param name="connectionName">The connection's name.</param>
    /// <param name="earlier">Earlier registrations of the same client, which have already been applied.</param>
    /// <exception cref="InvalidOperationException">The settings contain no endpoint, or are for another connection than the earlier ones.</exception>
    internal void ApplyTo(EtcdClientOptions options, string connectionName, IReadOnlyList<ClientRegistration> earlier)
    {
        ClientRegistration[] inUse = [.. earlier.Where(registration => registration.IsUsedBy(options))];
        var own = new ClientRegistration(connectionName, this);
        if (inUse.FirstOrDefault(registration => !registration.MayShareWith(own)) is { } other)
        {
            throw new InvalidOperationException(
                $"The connections '{other.Name}' and '{connectionName}' have different namespaces, but they were added as one etcd client. Add a "
                + "client for each with AddKeyedEtcdClient.");
        }

        int before = options.Endpoints.Count;
        ApplyOptionsTo(options);
        // Endpoints that the application has set in code take precedence. Those of an earlier registration do not: these are added, so
        // that the client can check that both name the same cluster.
        if (options.Endpoints.Count == before && (before == 0 || inUse.Length != 0))
        {
            foreach (string endpoint in Endpoints)
                options.Endpoints.Add(endpoint);
        }

        bool hasToken = options is not { Token: null, TokenFile: null, TokenProvider: null };
        if (options.Username is null && !hasToken)
        {
            options.Username = Username;
            options.Password = Password;
            options.Token = Options.GetValueOrDefault(nameof(options.Token));
            options.TokenFile = Options.GetValueOrDefault(nameof(options.TokenFile));
        }

        // The connection string may name the user and leave the file to each deployment.
        if (!hasToken && (options.Password is null or "" || options.Password == Password))
            options.PasswordFile ??= PasswordFile;

        if (options.Endpoints.Count == 0)
        {
            throw new InvalidOperationException(
                $"The etcd client '{connectionName}' has no endpoint: neither the connection string 'ConnectionStrings:{connectionName}' nor the "
                + $"section '{SectionName}' (or '{SectionName}:{connectionName}') names one.");
        }
    }
}
