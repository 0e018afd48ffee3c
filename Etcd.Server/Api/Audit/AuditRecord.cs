using System.Globalization;
using System.Text.Json;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Restorepb;
using Etcd.Protocol.Wire;
using Etcd.Server.Api.Kv;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Issuers;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Audit;

/// <summary>One audit record. Only fields that this type or <see cref="AuditKeys"/> names are written: no value, password, hash or token.</summary>
internal readonly record struct AuditRecord(string User, string Address, string Operation, object? Request)
{
    public ExternalIdentity? External { get; init; }

    public object? Response { get; init; }

    /// <summary>Null if the call succeeded.</summary>
    public string? Error { get; init; }

    public bool IsDenied { get; init; }

    private long? Revision => Response switch
    {
        ApplyOutcome outcome => outcome.Revision,
        LeaseRevokeResponse revoked => revoked.Header.Revision,
        SwitchResponse switched => switched.Header.Revision,
        _ => null,
    };

    public void WriteFields(Utf8JsonWriter json)
    {
        WriteText(json, "user", User);
        if (External is not null)
        {
            WriteText(json, "issuer", External.Issuer);
            WriteText(json, "subject", External.Subject);
            if (External.Name is { } person)
                WriteText(json, "name", person);
        }

        json.WriteString("address", Address);
        json.WriteString("operation", Operation);
        json.WriteString("result", Error is null ? "ok" : IsDenied ? "denied" : "error");
        if (Error is not null)
            WriteText(json, "error", Error);

        if (Revision is { } revision)
            json.WriteNumber("revision", revision);

        if (Request is IssuerList issuers)
        {
            json.WriteString("rules_hash", issuers.HashOfRules());
            json.WritePropertyName("auth_issuers");
            json.WriteRawValue(issuers.RulesToJson());
        }

        try
        {
            foreach ((string name, string value) in (ReadOnlySpan<(string, string)>)[.. AuthTarget(), .. OtherTarget()])
                WriteText(json, name, value);

            // A caller must not be able to hide a write behind many others.
            bool mayHaveRun = Error is null || (!IsDenied && Request is RaftCommand { Id: not 0 });
            new AuditKeys(json, mayHaveRun ? int.MaxValue : Limits.AuditRefusedKeysMax).Write(Request, Response as ApplyOutcome);
        }
        catch (ProtoFormatException)
        {
            // The call failed on the same malformed request, so the record's error already says so.
        }
    }

    private static void WriteText(Utf8JsonWriter json, string name, string text) =>
        json.WriteString(name, text.AsSpan(0, Math.Min(text.Length, Limits.AuditFieldLengthMax)));

    private static string Hex(ulong id) => id.ToString("x", CultureInfo.InvariantCulture);

    private (string, string)[] AuthTarget() => Request switch
    {
        AuthUserAddRequest r => [("target_user", r.Name)],
        AuthUserGetRequest r => [("target_user", r.Name)],
        AuthUserDeleteRequest r => [("target_user", r.Name)],
        AuthUserChangePasswordRequest r => [("target_user", r.Name)],
        AuthUserGrantRoleRequest r => [("target_user", r.User), ("role", r.Role)],
        AuthUserRevokeRoleRequest r => [("target_user", r.Name), ("role", r.Role)],
        AuthRoleAddRequest r => [("role", r.Name)],
        AuthRoleGetRequest r => [("role", r.Role)],
        AuthRoleDeleteRequest r => [("role", r.Role)],
        AuthRoleGrantPermissionRequest r => [("role", r.Name), ("permission", $"{r.Perm?.PermType}")],
        AuthRoleRevokePermissionRequest r => [("role", r.Role)],
        _ => [],
    };

    private (string, string)[] OtherTarget() => Request switch
    {
        RaftCommand { Kind: RaftCommandKind.Compaction } r =>
            [("compact_revision", KvService.ReadCompaction(r.Payload.Span).Revision.ToString(CultureInfo.InvariantCulture))],
        RaftCommand { Retryable: { } write } => [("write_id", write.Id.ToString("x32", CultureInfo.InvariantCulture))],
        LeaseGrantRequest r => [("lease", new LeaseId(r.ID).ToString())],
        LeaseRevokeRequest r => [("lease", new LeaseId(r.ID).ToString())],
        LeaseTimeToLiveRequest r => [("lease", new LeaseId(r.ID).ToString())],
        MemberAddRequest r => [("target_member", Hex((Response as MemberAddResponse)?.Member.ID ?? 0)), ("peer_urls", string.Join(',', r.PeerURLs))],
        MemberUpdateRequest r => [("target_member", Hex(r.ID)), ("peer_urls", string.Join(',', r.PeerURLs))],
        MemberRemoveRequest r => [("target_member", Hex(r.ID))],
        MemberPromoteRequest r => [("target_member", Hex(r.ID))],
        MoveLeaderRequest r => [("target_member", Hex(r.TargetID))],
        AlarmRequest r => [("target_member", Hex(r.MemberID)), ("action", $"{r.Action}"), ("alarm", $"{r.Alarm}")],
        DowngradeRequest r => [("action", $"{r.Action}"), ("version", r.Version)],
        SwitchRequest r => [("restore", Hex(r.Id))],
        DiscardRequest r => [("restore", Hex(r.Id))],
        _ => Response is PrepareResponse prepared ? [("restore", Hex(prepared.Id))] : [],
    };
}
