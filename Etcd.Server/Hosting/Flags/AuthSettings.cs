using System.Security.Cryptography;
using Etcd.Server.Admission;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Tokens;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting.Flags;

/// <summary>
/// Authentication settings from the flags. --auth-token is <c>simple</c>, empty for no tokens at all, or
/// <c>jwt,sign-method=RS256,pub-key=/path,priv-key=/path,ttl=10m</c>.
/// </summary>
internal static class AuthSettings
{
    private const string SignMethod = "sign-method";
    private const string PublicKey = "pub-key";
    private const string PrivateKey = "priv-key";
    private const string Lifetime = "ttl";

    /// <summary>Creates the token provider.</summary>
    /// <param name="options">The flags.</param>
    /// <param name="clock">The clock for token lifetimes.</param>
    /// <param name="replayed">The last log entry that is applied again at startup.</param>
    /// <param name="memory">Limits the number of simple tokens.</param>
    /// <param name="log">Receives warnings for the operator.</param>
    /// <exception cref="FormatException">The flag is invalid. The message is etcd's where etcd has one.</exception>
    /// <exception cref="IOException">A key file cannot be read.</exception>
    public static ITokenProvider Tokens(ServerOptions options, TimeProvider clock, LogIndex replayed, MemoryBudget memory, ILogger log)
    {
        (string kind, Dictionary<string, string> given) = Read(options.AuthToken);
        switch (kind)
        {
            case "":
                return NoTokens.Instance;
            case "simple":
                HostingLogMessages.SimpleTokens(log);
                return new SimpleTokens(clock, options.AuthTokenLifetime, RandomNumberGenerator.GetInt32, replayed) { BytesMax = memory.QueueBytes };
            case "jwt":
                return MakeJwt(given, clock, log);
            default:
                throw Invalid();
        }
    }

    /// <summary>Returns how callers are identified, and the cost of hashing new passwords.</summary>
    /// <param name="options">The flags.</param>
    /// <param name="log">Receives warnings for the operator.</param>
    public static CallerAuthOptions Callers(ServerOptions options, ILogger log)
    {
        int cost = options.BcryptCost;
        if (cost is < PasswordHash.CostMin or > PasswordHash.CostMax)
        {
            HostingLogMessages.BcryptCostInvalid(log, PasswordHash.CostMin, PasswordHash.CostMax, PasswordHash.CostDefault, cost);
            cost = PasswordHash.CostDefault;
        }

        return new CallerAuthOptions(options.ClientCertAuth, cost, IsAudited: options.AuditLog.Length > 0);
    }

    private static (string Kind, Dictionary<string, string> Options) Read(string text)
    {
        string[] parts = text.Split(',');
        var options = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string part in parts.Skip(1))
        {
            string[] pair = part.Split('=');
            if (pair.Length != 2 || !options.TryAdd(pair[0], pair[1]))
                throw Invalid();
        }

        return (parts[0], options);
    }

    private static JwtTokens MakeJwt(Dictionary<string, string> given, TimeProvider clock, ILogger log)
    {
        string[] unknown = [.. given.Keys.Except([SignMethod, PublicKey, PrivateKey, Lifetime])];
        if (unknown.Length > 0)
            HostingLogMessages.UnknownTokenOptions(log, unknown);

        TimeSpan lifetime = given.GetValueOrDefault(Lifetime, "") is { Length: > 0 } text ? GoDuration.Parse(text) : Limits.WebTokenLifetime;
        JwtKey key = JwtKeys.Make(given.GetValueOrDefault(SignMethod, ""), ReadFile(given, PublicKey), ReadFile(given, PrivateKey));
        return new JwtTokens(key, lifetime, clock);
    }

    private static byte[]? ReadFile(Dictionary<string, string> given, string option) =>
        given.GetValueOrDefault(option, "") is { Length: > 0 } path ? TextInput.ReadFile(path) : null;

    private static FormatException Invalid() => new("auth: invalid auth options");
}
