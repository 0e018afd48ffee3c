using Microsoft.Extensions.Logging;

namespace Etcd.Server.Auth.Issuers;

/// <summary>Log messages about external tokens. Never log a token. Event ids 1530-1539.</summary>
internal static partial class IssuerLogMessages
{
    [LoggerMessage(1530, LogLevel.Warning, "refused an external token")]
    public static partial void Refused(ILogger log, string claimedSubject, string cause);

    [LoggerMessage(1531, LogLevel.Information, "loaded the token issuers")]
    public static partial void Loaded(ILogger log, int issuers);

    [LoggerMessage(1532, LogLevel.Warning, "failed to reload the token issuers; the previous ones stay in effect")]
    public static partial void NotReloaded(ILogger log, string error);

    [LoggerMessage(1533, LogLevel.Information, "fetched an issuer's signing keys")]
    public static partial void KeysFetched(ILogger log, string issuer, int keys);

    [LoggerMessage(1534, LogLevel.Warning, "failed to fetch an issuer's signing keys; the known ones stay in effect")]
    public static partial void KeysNotFetched(ILogger log, string issuer, int knownKeys, string error);

    [LoggerMessage(1535, LogLevel.Warning, "failed to use the file with an issuer's last signing keys")]
    public static partial void KeyFileFailed(ILogger log, string issuer, string error);
}
