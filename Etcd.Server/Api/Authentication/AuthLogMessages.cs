using Etcd.Server.Commands;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Api.Authentication;

/// <summary>Log messages about authentication. Never log a password or a token. Event IDs 1500-1509, except 1502.</summary>
internal static partial class AuthLogMessages
{
    [LoggerMessage(1500, LogLevel.Warning, "invalid authentication was requested")]
    public static partial void SignInRefused(ILogger log, string user, string address, string error);

    [LoggerMessage(1501, LogLevel.Information, "revision when password checked became stale; retrying")]
    public static partial void PasswordStale(ILogger log);

    [LoggerMessage(1505, LogLevel.Information, "enabled authentication before serving clients")]
    public static partial void EnabledAtStart(ILogger log);

    [LoggerMessage(1506, LogLevel.Warning, "authentication was disabled by an administrator; the initial root password has no effect")]
    public static partial void StaysDisabled(ILogger log);

    [LoggerMessage(1507, LogLevel.Warning, "the initial root password differs from the stored one, which stays in effect")]
    public static partial void StoredPasswordKept(ILogger log);

    [LoggerMessage(1508, LogLevel.Information, "changed a managed user")]
    public static partial void ManagedUserChanged(ILogger log, string user, RaftCommandKind change);

    [LoggerMessage(1509, LogLevel.Warning, "a managed user differs from this member's declaration, and stays as it is; run etcdctl diagnose")]
    public static partial void ManagedUserDiffers(ILogger log, string user, string difference);

    [LoggerMessage(1503, LogLevel.Warning, "the declaration gives a managed user access that may have been revoked")]
    public static partial void AccessRestored(ILogger log, string user, string access);

    [LoggerMessage(1504, LogLevel.Warning, "a declared user already exists, and keeps its other roles; to limit it, run etcdctl user revoke-role")]
    public static partial void OtherRolesKept(ILogger log, string user, string roles);
}
