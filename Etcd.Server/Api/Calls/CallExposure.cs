using System.Buffers;
using System.Net;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Auth;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Api.Calls;

/// <summary>Tells <see cref="ExposedClients"/> whether a call uses plaintext or root.</summary>
internal static class CallExposure
{
    // Parts of the paths that applications call, in gRPC and in the gateway. Using root for administration is expected.
    private static readonly SearchValues<string> ApplicationPaths =
        SearchValues.Create(["kv/", "oncepb.", "watch/", "/watch", "lease/", "lock/", "election/"], StringComparison.OrdinalIgnoreCase);

    public static void Note(ApiContext api, HttpContext http, ExposedClients.Connection connection, Caller caller)
    {
        AuthSnapshot auth = api.Auth.Current;
        bool isRoot = caller.IsUser && auth.IsEnabled && auth.CheckAdmin(new AuthInfo(caller.Name, auth.Revision)) is null;
        bool usesRoot = isRoot && http.Request.Path.Value.AsSpan().ContainsAny(ApplicationPaths);
        IPAddress? address = http.Connection.RemoteIpAddress;
        // Not the request's scheme, which the client chooses.
        bool isPlaintext = address is not null && http.Feature<ITlsConnectionFeature>() is null;
        api.Admission.Exposed.Note(connection, new Exposure(ConnectionScope.NameOf(address), caller.IsUser ? caller.Name : "", isPlaintext, usesRoot));
        if (usesRoot || !isRoot)
            connection.Known = caller;
    }
}
