using System.Text.Json;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Http;

/// <summary>GET /version: <c>{"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"}</c>, on client and peer ports.</summary>
internal static class VersionEndpoint
{
    public static Task Handle(HttpContext http, IMemberStatus status) => Handle(http, status.ServerVersion, status.ClusterVersion);

    /// <summary>Replies with the version of a member, and the one that the cluster has agreed on; null if there is none.</summary>
    public static Task Handle(HttpContext http, string serverVersion, string? clusterVersion)
    {
        if (!HttpMethods.IsGet(http.Request.Method))
        {
            return HttpResponses.MethodNotAllowedAsync(http);
        }

        string cluster = JsonSerializer.Serialize(clusterVersion ?? "not_decided", StringJson.Default.String);
        string storage = EtcdVersion.StorageOf(clusterVersion) ?? "unknown";
        return HttpResponses.TextAsync(
            http,
            $$"""{"etcdserver":"{{serverVersion}}","etcdcluster":{{cluster}},"storage":"{{storage}}"}""",
            "application/json");
    }
}
