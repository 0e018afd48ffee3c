using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Security.Cryptography;
using Etcd.Client;
using Etcd.Configuration.Composition;
using Etcd.Configuration.Management;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Reloading;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Configuration;

/// <summary>
/// Settings stored in etcd. Building the configuration reads them all at one revision and waits for that. With <see cref="ReloadOnChange"/>, they
/// then follow changes, always from one whole revision to another.
/// </summary>
/// <example>
/// <code>
/// builder.Configuration.AddEtcd(source =>
/// {
///     source.ConnectionString = "Endpoints=http://a:2379,http://b:2379;Username=app;Password=secret";
///     source.AddPrefix("config/common/").AddPrefix("config/Orders/");
///     source.ReloadOnChange = true;
///     source.LastKnownGoodFile = "/var/lib/orders/settings.json";
/// });
/// </code>
/// </example>
public sealed class EtcdConfigurationSource : IConfigurationSource
{
    private const string CommonLayer = "common";
    private const string LoadTimeoutVariable = "ETCD_CONFIGURATION_DEFAULT_LOAD_TIMEOUT";

    /// <summary>How to reach etcd; see <see cref="EtcdClientOptions.Parse"/> for the format.</summary>
    [PasswordPropertyText(true)]
    public string? ConnectionString { get; set; }

    /// <summary>Options for the client; use them instead of <see cref="ConnectionString"/>.</summary>
    public EtcdClientOptions? ClientOptions { get; set; }

    /// <summary>
    /// Creates the client; use it instead of <see cref="ConnectionString"/> and <see cref="ClientOptions"/>. Each provider creates its own client and
    /// disposes of it.
    /// </summary>
    public Func<ILoggerFactory, IEtcdClient>? ClientFactory { get; set; }

    /// <summary>
    /// The keys to use as settings. If two selections contain the same setting, the later one wins, as with configuration sources. All are always
    /// read at the same revision.
    /// </summary>
    [SuppressMessage("Usage", "CA2227:Collection properties should be read only", Justification = "As the lists of other sources.")]
    public IList<EtcdKeySelection> Selections { get; set; } = [];

    /// <summary>The separator in keys, which becomes <c>:</c> in the names of settings. The default is <c>/</c>.</summary>
    public string KeyDelimiter { get; set; } = "/";

    /// <summary>Maps the full name of a setting, with <c>:</c> as separator, to the name to use; return null to leave the setting out.</summary>
    public Func<string, string?>? MapName { get; set; }

    /// <summary>
    /// Whether the application may start without these settings, if no connection is set, no member of etcd responds in time or no
    /// key exists. A value that cannot be read, or a user without read permission, is still an error. False by default. With
    /// <see cref="ReloadOnChange"/>, a store without any key is no error in either case: the settings come when they are put.
    /// </summary>
    public bool Optional { get; set; }

    /// <summary>
    /// Whether to follow changes while the application runs. If the application started without etcd, it gets its settings as soon as etcd is
    /// available. False by default, as for files.
    /// </summary>
    public bool ReloadOnChange { get; set; }

    /// <summary>
    /// The timeout for a load, including all retries. The default is 10 seconds, or the environment variable
    /// <c>ETCD_CONFIGURATION_DEFAULT_LOAD_TIMEOUT</c>, which an Aspire AppHost sets to one minute.
    /// </summary>
    public TimeSpan LoadTimeout { get; set => field = value.ForTimer(); } = DefaultLoadTimeout();

    /// <summary>
    /// With <see cref="ReloadOnChange"/>: how long etcd may be silent before the health check fails and the watch is restarted. The provider sends a
    /// probe four times in this period. The default is one minute.
    /// </summary>
    public TimeSpan StaleAfter { get; set => field = value.ForTimer(); } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// A file for the last known good settings; null (the default) for none. It is written after every valid change, and read if the application
    /// starts while etcd is unavailable or has an invalid value. Only its owner can read it (on Windows, the folder's permissions apply).
    /// </summary>
    public string? LastKnownGoodFile { get; set; }

    /// <summary>
    /// Whether <see cref="LastKnownGoodFile"/> gets the output of parsers, such as decrypted secrets, so that the application can also start while
    /// their vault is down. By default it gets what etcd holds, and the parsers run on that.
    /// </summary>
    public bool SaveParsedValues { get; set; }

    /// <summary>
    /// With <see cref="ReloadOnChange"/>: how often <see cref="EtcdKeySelection.AsyncParser"/> runs again for unchanged keys, so that a rotated
    /// secret arrives. If it fails, the earlier result stays. The default is five minutes; at most 30 days, or infinite.
    /// </summary>
    public TimeSpan ParserRefreshInterval { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Called when the first load fails, and may decide whether the application continues. After that, called for every requested load that fails and
    /// every rejected revision.
    /// </summary>
    public Action<EtcdLoadExceptionContext>? OnLoadException { get; set; }

    /// <summary>
    /// Called when the watch fails or cannot be started. Returns the delay before the next attempt: zero or less for none, at most one day. Null (the
    /// default) for one second, doubled with each failure in a row up to 30 seconds. The settings stay unchanged meanwhile. Also called when the
    /// cluster was replaced by another one, with an <see cref="EtcdClusterChangedException"/> if the watch detected it.
    /// </summary>
    public Func<EtcdWatchExceptionContext, TimeSpan>? OnWatchException { get; set; }

    /// <summary>
    /// Creates the loggers of the provider and its client. With null (the default), messages are kept until the host is built, and then go to
    /// its logging. Set it in an application without a host.
    /// </summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>The clock. The default is the system's.</summary>
    public TimeProvider TimeProvider { get; set; } = TimeProvider.System;

    /// <summary>
    /// The service name under which this instance reports the revision that it runs, or why it rejected one; null (the default) for no reports.
    /// <c>etcdctl config status</c> shows them. A report is a leased key, so it needs write permission. A denied write degrades the health check.
    /// Only a source of <c>builder.AddEtcdConfiguration</c> can report.
    /// </summary>
    public string? ReportAs { get; set; }

    /// <summary>The name of this instance in its reports; null (the default) for the machine name and process id.</summary>
    public string? InstanceName { get; set; }

    /// <summary>
    /// A PEM file with the private RSA keys that open sealed values; null (the default) for none. While changes are followed, it is read again every
    /// two seconds.
    /// </summary>
    public string? PrivateKeyFile { get; set; }

    /// <summary>Private keys for sealed values from a variable: PEM, or the base64 of it; null (the default) for none.</summary>
    [PasswordPropertyText(true)]
    public string? PrivateKey { get; set; }

    /// <summary>
    /// Returns further private keys for sealed values, such as a vault's. It is called as often as <see cref="PrivateKeyFile"/> is read, so
    /// return the same objects until the keys change. They must export their public part and decrypt within <see cref="LoadTimeout"/>, and are
    /// never disposed of.
    /// </summary>
    public Func<IEnumerable<RSA>>? PrivateKeyProvider { get; set; }

    /// <summary>Null for a plain source, which uses no service of a host.</summary>
    internal SourceRegistration? Registration { get; set; }

    /// <summary>Identifies the application's code. Processes that differ in it run different versions.</summary>
    internal string BuildId { get => field ??= $"{Assembly.GetEntryAssembly()?.ManifestModule.ModuleVersionId:N}"; set; }

    /// <summary>Whether the source says how to reach etcd.</summary>
    internal bool HasConnection => !string.IsNullOrWhiteSpace(ConnectionString) || ClientOptions is not null || ClientFactory is not null;

    /// <summary>The user, for error messages.</summary>
    internal string User => (ConnectionString is null ? ClientOptions : EtcdClientOptions.Parse(ConnectionString)) switch
    {
        { Username: { Length: > 0 } name } => $"the user '{name}'",
        { Token: not null } or { TokenFile: not null } or { TokenProvider: not null } => "the user of the token",
        { Tls.ClientCertificate: { } certificate } => $"the user of the certificate '{certificate.Subject}'",
        { Tls.CertFile: { } file } => $"the user of the certificate '{file}'",
        null => "the user of the client from ClientFactory",
        _ => "a client without a user name",
    };

    /// <summary>Adds the keys below a prefix. They override those added before. See <see cref="EtcdKeySelection.Prefix"/>.</summary>
    public EtcdConfigurationSource AddPrefix(string prefix, EtcdValueFormat format = EtcdValueFormat.Raw, string? section = null)
    {
        Selections.Add(EtcdKeySelection.Prefix(prefix, format, section));
        return this;
    }

    /// <summary>
    /// Adds the folders for all applications, for the environment, for this service, and for this service in the environment: with the prefix
    /// <c>config/</c>, these are <c>config/common/</c>, <c>config/Production/</c>, <c>config/Orders/</c> and <c>config/Orders@Production/</c>.
    /// Later ones override earlier ones; each may be missing. The user must be allowed to read all four.
    /// </summary>
    /// <param name="prefix">
    /// The prefix that the folders have in common. <see cref="KeyDelimiter"/> separates it from their names, so set that first.
    /// </param>
    /// <param name="environment">Names the environment and, by its application name, the service.</param>
    /// <param name="format">The format of the values. The default is text.</param>
    /// <param name="service">The name of the service's folder; null (the default) for the application name.</param>
    public EtcdConfigurationSource AddLayers(
        string prefix, IHostEnvironment environment, EtcdValueFormat format = EtcdValueFormat.Raw, string? service = null)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentNullException.ThrowIfNull(environment);
        string above = prefix.Length == 0 || prefix.EndsWith(KeyDelimiter, StringComparison.Ordinal) ? prefix : prefix + KeyDelimiter;
        string?[] layers = [CommonLayer, environment.EnvironmentName, service ?? environment.ApplicationName];
        // An empty name would select the whole prefix.
        foreach (string? layer in layers.Where(name => !string.IsNullOrEmpty(name)))
            AddPrefix(above + layer, format);
        // The '@' avoids ambiguity: keys below the service's folder would be a section of its settings, and a name with a dot could be
        // another application's.
        if (layers is [_, [_, ..] stage, [_, ..] owner])
            Selections.Add(EtcdKeySelection.Prefix($"{above}{owner}@{stage}", format) with { IsImplied = true });
        return this;
    }

    /// <summary>Adds a single key. It overrides those added before. See <see cref="EtcdKeySelection.Key"/>.</summary>
    public EtcdConfigurationSource AddKey(string key, EtcdValueFormat format = EtcdValueFormat.Raw, string? section = null)
    {
        Selections.Add(EtcdKeySelection.Key(key, format, section));
        return this;
    }

    /// <inheritdoc/>
    /// <exception cref="InvalidOperationException">The source sets no keys, sets the connection twice, is required and sets none, or reports
    /// without a host.</exception>
    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        Validate();
        IConfigurationProvider provider = Optional && !HasConnection
            ? new UnconnectedProvider(this)
            : new EtcdConfigurationProvider(Copy(), builder, builder.Sources.IndexOf(this));
        Registration?.OnBuilt(provider);
        return provider;
    }

    /// <summary>
    /// Lists the settings that the selected keys currently define, sorted by name, each with its layer and the values that it overrides. A key that
    /// cannot be parsed is listed with its <see cref="EtcdEffectiveSetting.Problem"/>. Flag lists merge by id, so their names may repeat.
    /// </summary>
    /// <param name="client">The client to read with. The source's own connection is not used and need not be set.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="EtcdException">The read failed.</exception>
    /// <exception cref="TimeoutException">The read took longer than <see cref="LoadTimeout"/>.</exception>
    public Task<IReadOnlyList<EtcdEffectiveSetting>> ExplainAsync(IEtcdClient client, CancellationToken cancellationToken = default) =>
        ExplainAtAsync(client, 0, cancellationToken);

    /// <summary>As <see cref="ExplainAsync"/>, but at a revision, such as the one that an instance still runs.</summary>
    /// <param name="client">The client to read with.</param>
    /// <param name="revision">The revision; 0 for the current one.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="EtcdException">The read failed, or the store does not have the revision.</exception>
    /// <exception cref="TimeoutException">The read took longer than <see cref="LoadTimeout"/>.</exception>
    public async Task<IReadOnlyList<EtcdEffectiveSetting>> ExplainAtAsync(
        IEtcdClient client, long revision, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentOutOfRangeException.ThrowIfNegative(revision);
        SettingNameMapper[] selections = [.. Selections.Select(selection => new SettingNameMapper(selection, KeyDelimiter))];
        var reader = new StoreReader(client, RootRanges.Of(selections), LoadTimeout, TimeProvider);
        StoreView view = await reader.ReadAsync(revision, cancellationToken).ConfigureAwait(false);
        ParsedValues parsed =
            await new AsyncParsers(selections, LoadTimeout, TimeProvider).ParseAsync(view, refreshes: false, keeps: true, cancellationToken)
            .ConfigureAwait(false);
        return SecretLabels.Judge(new SettingsBuilder(selections, MapName, NullLogger.Instance).Explain(view, parsed));
    }

    internal IEtcdClient CreateClient(ILoggerFactory logging)
    {
        if (ClientFactory is not null)
            return ClientFactory(logging);
        EtcdClientOptions options = ClientOptions ?? EtcdClientOptions.Parse(ConnectionString!);
        if (TimeProvider is IControlledClock)
            options.TimeProvider = TimeProvider;
        return new EtcdClient(options, logging);
    }

    private static TimeSpan DefaultLoadTimeout() => Environment.GetEnvironmentVariable(LoadTimeoutVariable) switch
    {
        null or "" => TimeSpan.FromSeconds(10),
        // Without colons, "60" would be sixty days.
        var text when text.Contains(':') && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out TimeSpan value) && IsTimeout(value) => value,
        var text => throw new InvalidOperationException($"{LoadTimeoutVariable} must be a positive duration such as 00:01:00, but is '{text}'."),
    };

    private static bool IsTimeout(TimeSpan value) => value > TimeSpan.Zero || value == Timeout.InfiniteTimeSpan;

    // Copy the source: the provider outlives the delegate that configured it.
    private EtcdConfigurationSource Copy()
    {
        var copy = (EtcdConfigurationSource)MemberwiseClone();
        copy.Selections = [.. Selections];
        return copy;
    }

    private void Validate()
    {
        int ways = (ConnectionString is null ? 0 : 1) + (ClientOptions is null ? 0 : 1) + (ClientFactory is null ? 0 : 1);
        Require(ways == 1 || (Optional && ways == 0), "Set one of ConnectionString, ClientOptions and ClientFactory.");
        Require(Selections is { Count: > 0 }, "Select the keys with AddPrefix or AddKey.");
        Require(Selections.All(s => s.Parser is null || s.AsyncParser is null), "Set only one of Parser and AsyncParser.");
        Require(ReportAs is not "" && InstanceName is not "", "ReportAs and InstanceName must not be empty.");
        Require(
            ReportAs?.Contains("[service]", StringComparison.OrdinalIgnoreCase) != true,
            "ReportAs does not expand [service]. Write the service's name instead.");
        Require(!string.IsNullOrEmpty(KeyDelimiter), "KeyDelimiter must not be empty.");
        Require(IsTimeout(LoadTimeout), "LoadTimeout must be positive, or infinite.");
        Require(IsTimeout(StaleAfter), "StaleAfter must be positive, or infinite.");
        Require(
            IsTimeout(ParserRefreshInterval) && ParserRefreshInterval.TotalDays <= 30,
            "ParserRefreshInterval must be positive and at most 30 days, or infinite.");
        Require(TimeProvider is not null, "TimeProvider must not be null.");
        if (ReportAs is not null && Registration is null)
            throw new InvalidOperationException("ReportAs needs the host's registration. " + HostConnection.AdviceFor(this));
    }

    private static void Require([DoesNotReturnIf(false)] bool holds, string otherwise)
    {
        if (!holds)
            throw new InvalidOperationException("The etcd configuration source is incomplete: " + otherwise);
    }
}
