using System.Text.RegularExpressions;

namespace Aspire.Hosting.Publish.Chart;

/// <summary>An installation of deploy/chart, and the names that the chart gives its parts.</summary>
/// <param name="Name">The name of the release and of its objects.</param>
/// <param name="Namespace">The release's namespace.</param>
/// <param name="ServiceNamespace">The namespace of the services' pods.</param>
/// <param name="Image">The members' image.</param>
internal sealed partial record ChartRelease(string Name, string Namespace, string ServiceNamespace, ChartImage Image)
{
    /// <summary>Where the chart's connection strings expect the token.</summary>
    public const string MountPath = "/var/run/secrets/etcd";

    public string Audience => $"{Name}.{Namespace}";

    /// <summary>The Secret that the operator fills with the parameters that the members and the browser need.</summary>
    public string ParameterSecret => $"{Name}-parameters";

    [GeneratedRegex(@"\A[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?\z")]
    public static partial Regex DnsLabel { get; }

    /// <summary>
    /// The connection string that other publishers write. A service's patch replaces it with the chart's, which lists all members.
    /// </summary>
    public string ConnectionString(EtcdClusterResource cluster) =>
        $"Endpoints={Url(cluster)}{(UsesTls(cluster) ? $";CaFile={MountPath}/ca.crt" : "")};TokenFile={MountPath}/token";

    /// <summary>For programs in other languages. There is no password: a token goes in its place.</summary>
    public IEnumerable<(string Name, string Value)> ConnectionProperties(EtcdClusterResource cluster, string user) =>
    [
        ("Endpoints", Url(cluster)), ("Host", $"{Name}.{Namespace}.svc"), ("Port", "2379"), ("Uri", Url(cluster)), ("Username", user),
        ("TokenFile", $"{MountPath}/token"), .. cluster.IsPublishedWithoutTls ? [] : new[] { ("CaFile", $"{MountPath}/ca.crt") },
    ];

    private static bool UsesTls(EtcdClusterResource cluster) => cluster.PublishedTls?.IsUsedByServices ?? !cluster.IsPublishedWithoutTls;

    private string Url(EtcdClusterResource cluster) => $"{(UsesTls(cluster) ? "https" : "http")}://{Name}.{Namespace}.svc:2379";
}

/// <summary>An image as the chart's values have it.</summary>
/// <param name="Repository">The repository, with its registry.</param>
/// <param name="Tag">The tag, which may end in a digest; null for the chart's version.</param>
internal sealed partial record ChartImage(string Repository, string? Tag)
{
    [GeneratedRegex(@"\A(?<repository>([\w.-]+:[0-9]+/)?\w[\w./-]*)(:(?<tag>\w[\w.-]*(@sha256:[0-9a-f]{64})?))?\z")]
    private static partial Regex Reference { get; }

    public static ChartImage Parse(string image) => Reference.Match(image) is { Success: true } match
        ? new(match.Groups["repository"].Value, match.Groups["tag"].Success ? match.Groups["tag"].Value : null)
        : throw new ArgumentException($"The image '{image}' is not REPOSITORY, REPOSITORY:TAG or REPOSITORY:TAG@sha256:DIGEST.", nameof(image));
}
