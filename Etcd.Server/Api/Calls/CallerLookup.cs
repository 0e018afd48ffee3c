using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Finds the caller that a request is charged to, before its body is read: the user of its token or certificate, or else its address.
/// This grants no access; the service checks the token again.
/// </summary>
internal static class CallerLookup
{
    /// <param name="api">The node.</param>
    /// <param name="http">The request.</param>
    /// <param name="metadata">Its headers, as its service will see them.</param>
    public static Caller CallerOf(this ApiContext api, HttpContext http, IHeaderDictionary metadata)
    {
        ConnectionScope? connection = http.Feature<ConnectionScope>();
        Caller caller = Find(api, http, metadata, connection);
        if (connection is not null && connection.Exposure.Known != caller)
            CallExposure.Note(api, http, connection.Exposure, caller);

        return caller;
    }

    private static Caller Find(ApiContext api, HttpContext http, IHeaderDictionary metadata, ConnectionScope? connection)
    {
        string? token = api.Auth.IsEnabled ? api.Auth.InternToken(metadata) : null;
        if (connection?.LastCaller is { Caller.IsForgotten: false } last && last.Token == token)
            return last.Caller;

        string user = api.Auth.UserOf(token, http).Username;
        Caller caller = user.Length > 0
            ? api.Admission.CallerOf(user, isUser: true)
            : api.Admission.CallerOf(ConnectionScope.NameOf(http.Connection.RemoteIpAddress), isUser: false);

        // A token that is unknown now may be one that this member is about to apply or to verify.
        if (token is null || caller.IsUser)
            connection?.Remember(token, caller);

        return caller;
    }
}
