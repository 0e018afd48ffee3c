using Etcd.Client;

namespace Aspire.Hosting.Users;

/// <summary>
/// A user that is limited to prefixes. Services reference it in place of the cluster, so root's password never enters their environment.
/// </summary>
internal sealed class ServiceUser(EtcdClusterResource cluster, string userName, ParameterResource password)
    : Resource($"{cluster.Name}-{userName}-user"), IResourceWithConnectionString
{
    public const string NotEnforced =
        "WithEtcdUser or WithEtcdService has no effect without WithPassword: every service can read and write all keys.";
    public const string NoOverlap = "WithPreviousPassword has no effect: it needs a cluster that is published with PublishAsEtcdServer.";

    public string UserName => userName;

    public ParameterResource Password => password;

    public ParameterResource? PreviousPassword { get; set; }

    public SortedDictionary<string, EtcdPermissionType> Prefixes { get; } = new(StringComparer.Ordinal);

    /// <summary>The resources that connect as this user, each with the name of its connection string.</summary>
    public List<(IResource Service, string Name)> Connections { get; } = [];

    public EtcdUserLimits? Limits { get; set; }

    /// <summary>The variable from which the server reads the password.</summary>
    public string PasswordVariable => $"ETCD_MANAGED_PASSWORD_{VariableSuffix}";

    public string PreviousPasswordVariable => $"ETCD_MANAGED_PREVIOUS_PASSWORD_{VariableSuffix}";

    public IEnumerable<string> Grants => Prefixes.Select(prefix => Grant(userName, prefix.Value, prefix.Key));

    public ReferenceExpression ConnectionStringExpression => cluster.ConnectionStringOf(userName, PasswordInUse);

    private string VariableSuffix => userName.ToUpperInvariant().Replace('-', '_');

    private ParameterResource? PasswordInUse => cluster.PasswordParameter is null ? null : password;

    /// <summary>An entry of the server's --managed-users. Encoding also hides the braces and dollar signs that publishers expand.</summary>
    public static string Grant(string user, EtcdPermissionType access, string prefix) =>
        $"{user}:{(access == EtcdPermissionType.Read ? "read" : "readwrite")}:{string.Join('/', prefix.Split('/').Select(Uri.EscapeDataString))}";

    /// <summary>Validates a name and converts it to lowercase.</summary>
    public static string NameFrom(string text, string parameter)
    {
        string name = text.ToLowerInvariant();
        return name is "" or EtcdClusterResource.RootUser || !name.All(static c => char.IsAsciiLetterOrDigit(c) || c == '-')
            ? throw new ArgumentException("A user name consists of letters, digits and hyphens, and must not be \"root\".", parameter)
            : name;
    }

    /// <summary>Adds permissions. It never takes write permission away.</summary>
    public void Allow(IEnumerable<string> read, IEnumerable<string> readWrite)
    {
        foreach (string prefix in read)
            Prefixes.TryAdd(prefix, EtcdPermissionType.Read);

        foreach (string prefix in readWrite)
            Prefixes[prefix] = EtcdPermissionType.ReadWrite;
    }

    public IEnumerable<KeyValuePair<string, ReferenceExpression>> GetConnectionProperties() =>
        cluster.ConnectionPropertiesOf(userName, PasswordInUse);
}
