using System.Buffers;
using System.Net;
using System.Text.Json;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Issuers;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Audit;

/// <summary>Records the writes, administration and denied calls that this member serves, as in docs/reference/access.md#audit-records. Thread-safe.</summary>
internal sealed class AuditLogger(IAuditOutput output, CallerAuth auth, IMemberStatus member, TimeProvider clock)
{
    public void CallSucceeded(ServerCallContext call, object? request, object? response)
    {
        if (!AuditPolicy.IsRead(call.Method, request) && !AuditPolicy.RecordsOwnWrites(call.Method))
            Write(RecordOf(call, request) with { Response = response });
    }

    public void CallFailed(ServerCallContext call, object? request, Exception failure)
    {
        AuditRecord record = RecordOf(call, request) with
        {
            Error = failure switch
            {
                RpcException rpc => rpc.Status.Detail,
                OperationCanceledException => "context canceled",
                // Other messages might quote a value.
                _ => failure.GetType().Name,
            },
        };
        bool isDenied = IsDenial(record.Error, record.User);
        if (isDenied || !AuditPolicy.IsRead(call.Method, request))
            Write(record with { IsDenied = isDenied });
    }

    /// <summary>Records a write that the lock or election service made on behalf of a caller.</summary>
    public void WroteFor(ServerCallContext call, object request, ApplyOutcome outcome) => Write(RecordOf(call, request) with { Response = outcome });

    /// <summary>Records a change to users or roles that the member's flags asked for. It has no user and no address.</summary>
    public void ChangedAtStartup(string operation, object request, string? error) =>
        Write(new AuditRecord(User: "", Address: "", operation, request) { Error = error });

    /// <summary>
    /// Records which issuers' tokens the member accepts from now on, even an empty list: an earlier start may have had rules.
    /// </summary>
    public void LoadedIssuers(IssuerList list) => Write(new AuditRecord(User: "", Address: "", "IssuersLoad", list));

    /// <summary>Records that open watches have lost their access.</summary>
    public void WatchEnded(AuthInfo who, string address, string reason) =>
        Write(new AuditRecord(who.Username, address, "Watch", Request: null) { External = who.External, Error = reason, IsDenied = true });

    public static string AddressOf(ConnectionInfo connection) => connection.RemoteIpAddress is { } ip
        ? new IPEndPoint(ip.IsIPv4MappedToIPv6 ? ip.MapToIPv4() : ip, connection.RemotePort).ToString()
        : "unix";

    private AuditRecord RecordOf(ServerCallContext call, object? request)
    {
        HttpContext http = call.GetHttpContext();
        AuthInfo who = auth.RanAs(http);
        string user = request switch
        {
            // An unknown name may be a password that was typed into the wrong field.
            AuthenticateRequest login => auth.Current.Users.ContainsKey(login.Name) ? login.Name : "",
            _ => who.Username,
        };
        return new AuditRecord(user, AddressOf(http.Connection), AuditPolicy.MethodOf(call.Method).ToString(), request) { External = who.External };
    }

    // Errors are matched by text, because the lock and election services replace the status code.
    private bool IsDenial(string text, string user) => EtcdErrors.TryFromText(text, out EtcdError? error) && error.Id switch
    {
        EtcdErrorId.PermissionDenied or EtcdErrorId.InvalidAuthToken or EtcdErrorId.AuthOldRevision => true,
        EtcdErrorId.AuthFailed or EtcdErrorId.NoPasswordUser or EtcdErrorId.IssuerUnavailable => true,
        // These refer either to the caller or to the user in an administrator's request.
        EtcdErrorId.UserEmpty or EtcdErrorId.UserNotFound => auth.IsEnabled && !auth.Current.Users.ContainsKey(user),
        _ => false,
    };

    private void Write(in AuditRecord record)
    {
        var line = new ArrayBufferWriter<byte>(1024);
        using (var json = new Utf8JsonWriter(line))
        {
            json.WriteStartObject();
            json.WriteString("time", clock.GetUtcNow().UtcDateTime);
            json.WriteString("member", member.MemberId.ToString());
            record.WriteFields(json);
            json.WriteEndObject();
        }

        output.Add([.. line.WrittenSpan, (byte)'\n']);
    }
}
