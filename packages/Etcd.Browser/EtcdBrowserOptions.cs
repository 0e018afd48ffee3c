using Etcd.Browser.SignIn;
using Etcd.Client;

namespace Etcd.Browser;

/// <summary>The key browser's startup options.</summary>
internal sealed record EtcdBrowserOptions
{
    public const string DefaultListen = "http://127.0.0.1:8379";

    /// <summary>How to connect to the cluster. If it includes a user, every visitor acts as that user.</summary>
    public required EtcdClientOptions Store { get; init; }

    /// <summary>The name in the header. etcd itself knows a cluster only by a number.</summary>
    public string ClusterName { get; init; } = "";

    /// <summary>The program to show in the command for a rollout by restart; null for an example with kubectl.</summary>
    public string? RestartWith { get; init; }

    /// <summary>The files of the public keys for which people can seal values.</summary>
    public IReadOnlyList<string> PublicKeyFiles { get; init; } = [];

    /// <summary>The URL to listen on.</summary>
    public Uri Listen { get; init; } = new(DefaultListen);

    /// <summary>Additional host names that are accepted in requests.</summary>
    public IReadOnlyList<string> HostNames { get; init; } = [];

    /// <summary>The URL that people open, which may be a proxy's.</summary>
    public Uri? PublicUrl { get; init; }

    /// <summary>Null without single sign-on.</summary>
    public OidcOptions? Oidc { get; init; }

    /// <summary>Whether other machines can reach the page.</summary>
    public bool IsDeployed => PublicUrl is not null || !Listen.IsLoopback;
}
