using Microsoft.Extensions.Logging;

namespace Etcd.Server.Auth.Validation;

/// <summary>Log messages about token validation. Never log a token.</summary>
internal static partial class TokenLogMessages
{
    [LoggerMessage(1502, LogLevel.Warning, "invalid auth token")]
    public static partial void InvalidToken(ILogger log, string tokenFingerprint);
}
