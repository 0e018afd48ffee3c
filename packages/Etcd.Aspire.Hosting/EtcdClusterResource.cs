using Aspire.Hosting.Connections;
using Aspire.Hosting.Publish;
using Aspire.Hosting.Publish.Chart;
using Aspire.Hosting.Run;
using Aspire.Hosting.Users;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>
/// An etcd cluster. It is healthy while a majority of its members serves requests. Its connection string lists all members, and is understood by the
/// packages Etcd.Client and Etcd.Configuration.
/// </summary>
/// <param name="name">The name of the resource and of its connection string.</param>
public class EtcdClusterResource(string name) : Resource(name), IResourceWithConnectionString
{
    internal const string RootUser = "root";

    private volatile EtcdMemberResource[] _members = [];

    /// <summary>The members. Commands of the dashboard can add and remove some while the application runs.</summary>
    public IReadOnlyList<EtcdMemberResource> Members => _members;

    /// <summary>The password of the user "root"; null if the cluster has no authentication.</summary>
    public ParameterResource? PasswordParameter { get; internal set; }

    /// <summary>The first member's endpoint for clients.</summary>
    public EndpointReference PrimaryEndpoint => _members[0].Client;

    /// <summary>The first member's host.</summary>
    public EndpointReferenceExpression Host => PrimaryEndpoint.Property(EndpointProperty.Host);

    /// <summary>The first member's port for clients.</summary>
    public EndpointReferenceExpression Port => PrimaryEndpoint.Property(EndpointProperty.Port);

    /// <summary>The first member's URL for clients, without user and password.</summary>
    public ReferenceExpression UriExpression => ReferenceExpression.Create($"{PrimaryEndpoint}");

    /// <summary>
    /// The members' client URLs, comma-separated. With a password or TLS, <c>Endpoints=...;Username=root;Password=...;CaFile=...</c>.
    /// </summary>
    public ReferenceExpression ConnectionStringExpression => ConnectionStringOf(RootUser, PasswordParameter);

    /// <summary>The users of the application's services.</summary>
    internal List<ServiceUser> Users { get; } = [];

    /// <summary>The services that follow the conventions of the Etcd packages.</summary>
    internal List<DeclaredService> Services { get; } = [];

    /// <summary>All member resources: the current members, and the spare ones that a command can add.</summary>
    internal List<EtcdMemberResource> MemberSlots { get; } = [];

    /// <summary>The number of members that the AppHost declares.</summary>
    internal int DeclaredMembers { get; set; }

    /// <summary>The members that join at this start, because the data has fewer members than declared. Empty afterwards.</summary>
    internal IReadOnlyList<EtcdMemberResource> PendingMembers { get; set; } = [];

    /// <summary>Whether members were added, removed or replaced since the cluster was founded.</summary>
    internal bool WasReconfigured { get; set; }

    /// <summary>The AppHost's callbacks for each new member resource.</summary>
    internal Action<IResourceBuilder<EtcdMemberResource>>? ConfigureMember { get; set; }

    /// <summary>The archive; null for none.</summary>
    internal ArchiveSettings? Archive { get; set; }

    /// <summary>The values of the two auto-compaction flags; null for the default.</summary>
    internal (string Mode, string Retention)? AutoCompaction { get; set; }

    /// <summary>Null unless the cluster is being published as containers.</summary>
    internal PublishedServer? PublishedServer { get; set; }

    /// <summary>Null unless published members issue their own certificates.</summary>
    internal PublishedTls? PublishedTls { get; set; }

    /// <summary>Whether the AppHost asks for a deployment that serves clients only in plaintext.</summary>
    internal bool IsPublishedWithoutTls { get; set; }

    /// <summary>Whether the AppHost asks for a deployment without a backup.</summary>
    internal bool IsPublishedWithoutArchive { get; set; }

    /// <summary>Whether the AppHost vouches for the volumes of a target that publishing does not know.</summary>
    internal bool IsPublishedWithPersistentVolumes { get; set; }

    /// <summary>The names of settings and of members' variables and flags that are no secrets, although they may look so.</summary>
    internal HashSet<string> PublishedInClear { get; } = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The parameters whose values the deployment does not need. Without its CLI, Aspire would wait for them forever.</summary>
    internal List<ParameterResource> UnusedParameters { get; } = [];

    /// <summary>Null without single sign-on.</summary>
    internal PublishedSignOn? PublishedSignOn { get; set; }

    internal PublishedBrowser? PublishedBrowser { get; set; }

    /// <summary>Null unless the cluster is being published to the chart.</summary>
    internal ChartRelease? Chart { get; set; }

    /// <summary>The files to write for <see cref="Chart"/>; set once the application starts.</summary>
    internal ChartOutput? ChartOutput { get; set; }

    /// <summary>Whether published members read supplied certificates.</summary>
    internal bool HasCertificateVolume => HasTls && PublishedTls is null;

    /// <summary>The settings files to import; null for none.</summary>
    internal SettingsSeed? Seed { get; set; }

    internal List<SealedSettings> Sealed { get; } = [];

    /// <summary>The program that members run; null for the server that comes with this package.</summary>
    internal string? Executable { get; set; }

    /// <summary>The directory that holds each member's data directory; null for a temporary one.</summary>
    internal string? DataDirectory { get; set; }

    /// <summary>Whether it belongs to a test, and so must leave the usual ports to the developer's clusters.</summary>
    internal bool IsTemporary { get; set; }

    /// <summary>Whether it runs under "aspire run --isolated", and so must not take the ports that another checkout's cluster would.</summary>
    internal bool IsIsolated { get; set; }

    /// <summary>Whether to delete the data at each start.</summary>
    internal bool IsFresh { get; set; }

    /// <summary>The first of the members' ports, two per member; null for the usual ones.</summary>
    internal int? PortBase { get; set; }

    /// <summary>Whether the application is being published, and not run.</summary>
    internal bool IsPublished { get; init; }

    /// <summary>Whether clients and members connect by TLS.</summary>
    internal bool HasTls { get; set; }

    /// <summary>The certificates, once the application starts; null without TLS.</summary>
    internal ClusterCertificates? Certificates { get; set; }

    /// <summary>Whether it has been healthy since the application started.</summary>
    internal bool HasServed { get; set; }

    /// <summary>Whether authentication is known to be on.</summary>
    internal bool IsSecured { get; set; }

    /// <summary>Held while its users are provisioned.</summary>
    internal SemaphoreSlim Securing { get; } = new(1);

    /// <summary>The initial cluster token. It keeps new members from joining another cluster that had the same ports.</summary>
    internal string Token => Path.GetFileName(DataDirectory) is { Length: > 0 } folder ? folder : Name;

    /// <summary>The cluster's own connection string, even if the application redirects other resources to a different one.</summary>
    internal ReferenceExpression OwnConnectionString => LocalConnectionString(RootUser, PasswordParameter);

    /// <summary>The initial cluster that every member gets: name=peer URL, comma-separated.</summary>
    internal ReferenceExpression InitialCluster => Join(static m => ReferenceExpression.Create($"{m.Name}={m.Peer}"));

    private ReferenceExpression Endpoints => Join(static m => ReferenceExpression.Create($"{m.Client}"));

    /// <inheritdoc/>
    public IEnumerable<KeyValuePair<string, ReferenceExpression>> GetConnectionProperties() => ConnectionPropertiesOf(RootUser, PasswordParameter);

    /// <summary>The connection string for a user; anonymous if there is no password.</summary>
    internal ReferenceExpression ConnectionStringOf(string user, ParameterResource? password)
    {
        if (this.TryGetLastAnnotation(out ConnectionStringRedirectAnnotation? other))
            return other.Resource.ConnectionStringExpression;

        if (Chart is not null)
            return ReferenceExpression.Create($"{Chart.ConnectionString(this)}");

        return IsPublished ? PublishedConnectionString(user, password) : LocalConnectionString(user, password);
    }

    internal IEnumerable<KeyValuePair<string, ReferenceExpression>> ConnectionPropertiesOf(string user, ParameterResource? password)
    {
        if (Chart is not null)
        {
            foreach ((string property, string value) in Chart.ConnectionProperties(this, user))
                yield return new(property, ReferenceExpression.Create($"{value}"));

            yield break;
        }

        yield return new("Endpoints", Endpoints);
        if (_members.Length > 0)
        {
            yield return new("Host", ReferenceExpression.Create($"{Host}"));
            yield return new("Port", ReferenceExpression.Create($"{Port}"));
            yield return new("Uri", UriExpression);
        }

        if (password is not null)
        {
            yield return new("Username", ReferenceExpression.Create($"{user}"));
            yield return new("Password", ReferenceExpression.Create($"{password}"));
        }

        if (HasTls && !IsPublished)
            yield return new("CaFile", ReferenceExpression.Create($"{new CaFile(this, "")}"));

        if (PublishedTls is { IsUsedByServices: true } tls)
            yield return new("CaData", ReferenceExpression.Create($"{tls.CaData}"));
    }

    /// <summary>Sets which member resources are current members.</summary>
    internal void SetMembers(Func<EtcdMemberResource, bool> isMember) => _members = [.. MemberSlots.Where(isMember)];

    internal ReferenceExpression PublishedConnectionString(string user, ParameterResource? password)
    {
        ParameterResource? ca = PublishedTls is { IsUsedByServices: true } tls ? tls.CaData : null;
        if (password is null && ca is null)
            return Endpoints;

        var all = new ReferenceExpressionBuilder();
        all.Append($"Endpoints={Endpoints}");
        if (ca is not null)
            all.Append($";CaData={ca}");

        // Deployment tools substitute the password as plain text, so it cannot be quoted.
        if (password is not null)
            all.Append($";Username={user};RawPassword=<{password}>");

        return all.Build();
    }

    private ReferenceExpression LocalConnectionString(string user, ParameterResource? password)
    {
        if (password is null && !HasTls)
            return Endpoints;

        var all = new ReferenceExpressionBuilder();
        all.Append($"Endpoints={Endpoints}");
        if (password is not null)
            all.Append($";Username={user};Password={new QuotedParameter(password)}");

        if (HasTls)
            all.Append($"{new CaFile(this, ";CaFile=")}");

        return all.Build();
    }

    private ReferenceExpression Join(Func<EtcdMemberResource, ReferenceExpression> part)
    {
        var all = new ReferenceExpressionBuilder();
        foreach (EtcdMemberResource member in _members)
        {
            all.AppendLiteral(all.IsEmpty ? "" : ",");
            all.Append($"{part(member)}");
        }

        return all.Build();
    }
}
