using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Hosting;

namespace Etcd.Configuration.Hosting;

/// <summary>
/// Selects the settings that an application takes from etcd, and how. Read while the application is built: from the section
/// <c>Aspire:Etcd:Configuration</c>, then from the subsection with the connection's name, then from the connection string of that name. Later ones
/// override earlier ones.
/// </summary>
public sealed class EtcdConfigurationSettings
{
    /// <summary>The configuration section.</summary>
    public const string SectionName = "Aspire:Etcd:Configuration";

    /// <summary>The prefix to use if none is configured.</summary>
    public const string DefaultPrefix = "config/";

    /// <summary>A list of URIs, or <c>Endpoints=..;Username=..;Password=..</c> (or <c>PasswordFile=..</c>).</summary>
    [PasswordPropertyText(true)]
    public string? ConnectionString { get; set; }

    /// <summary>The prefixes of the keys; later ones override earlier ones. If empty, <see cref="DefaultPrefix"/> applies.</summary>
    [SuppressMessage("Usage", "CA2227:Collection properties should be read only", Justification = "Settings are bound from configuration.")]
    public IList<string> Prefixes { get; set; } = [];

    /// <summary>
    /// Whether the settings are in layers below each prefix, such as <c>config/common/</c>, <c>config/Production/</c> and <c>config/Orders/</c>. False by
    /// default: all keys below a prefix are settings. See <see cref="EtcdConfigurationSource.AddLayers"/>.
    /// </summary>
    public bool UseLayers { get; set; }

    /// <summary>The name of this service in its layer and its reports; null (the default) for the application name.</summary>
    public string? ServiceName { get; set; }

    /// <summary>The format of the values. The default is text.</summary>
    public EtcdValueFormat Format { get; set; }

    /// <summary>
    /// Whether the application may start without these settings. False by default; see <see cref="EtcdConfigurationSource.Optional"/>.
    /// </summary>
    public bool Optional { get; set; }

    /// <summary>The timeout for a load; null (the default) for 10 seconds, or one minute under an Aspire AppHost.</summary>
    public TimeSpan? LoadTimeout { get; set; }

    /// <summary>
    /// A file for the last known good settings; null (the default) for none. See <see cref="EtcdConfigurationSource.LastKnownGoodFile"/>.
    /// </summary>
    public string? LastKnownGoodFile { get; set; }

    /// <summary>
    /// A PEM file with the private RSA keys that open sealed values; null (the default) for none. While changes are followed, it is read again every
    /// two seconds.
    /// </summary>
    public string? PrivateKeyFile { get; set; }

    /// <summary>Private keys for sealed values from a variable: PEM, or the base64 of it; null (the default) for none.</summary>
    [PasswordPropertyText(true)]
    public string? PrivateKey { get; set; }

    /// <summary>Whether to ignore changes while the application runs. False by default.</summary>
    public bool DisableReload { get; set; }

    /// <summary>Whether this instance reports its revision to etcd. False by default; see <see cref="EtcdConfigurationSource.ReportAs"/>.</summary>
    public bool ReportStatus { get; set; }

    /// <summary>Whether to add no health check. False by default.</summary>
    public bool DisableHealthChecks { get; set; }

    /// <summary>Whether to leave the provider's spans out of OpenTelemetry. False by default.</summary>
    public bool DisableTracing { get; set; }

    /// <summary>Whether to leave the provider's metrics out of OpenTelemetry. False by default.</summary>
    public bool DisableMetrics { get; set; }

    internal void ApplyTo(EtcdConfigurationSource source, IHostEnvironment environment)
    {
        source.ConnectionString = ConnectionString;
        source.Optional = Optional;
        source.ReloadOnChange = !DisableReload;
        source.LoadTimeout = LoadTimeout ?? source.LoadTimeout;
        source.LastKnownGoodFile = LastKnownGoodFile;
        source.PrivateKeyFile = PrivateKeyFile;
        source.PrivateKey = PrivateKey;
        source.ReportAs = ReportStatus ? ServiceName ?? environment.ApplicationName : null;
        foreach (string prefix in Prefixes.Count != 0 ? Prefixes : [DefaultPrefix])
            _ = UseLayers ? source.AddLayers(prefix, environment, Format, ServiceName) : source.AddPrefix(prefix, Format);
    }
}
