using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Etcd.Server.Primitives;

namespace Etcd.Server.Auth.Issuers;

/// <summary>The contents of --auth-issuers (docs/reference/access.md#issuer-fields). It is read strictly: a misspelled field could widen a rule.</summary>
internal sealed partial record IssuerList(IssuerEntry[] Issuers)
{
    private const string Base64 = "base64:";
    private const int HashBytes = 8;

    /// <summary>The list of a member without --auth-issuers.</summary>
    public static IssuerList None { get; } = new([]);

    /// <summary>Reads a file, or decodes its contents after "base64:".</summary>
    public static string ReadText(string source) =>
        source.StartsWith(Base64, StringComparison.Ordinal)
            ? TextInput.FromBase64(source[Base64.Length..])
            : TextInput.DecodePem(TextInput.ReadFile(source));

    /// <summary>Serializes the list. Lists with equal contents give equal text.</summary>
    public string ToJson() => JsonSerializer.Serialize(this, Json.Default.IssuerList);

    /// <summary>
    /// Serializes the rules in a canonical order. It omits the key sources, which may differ by host and may contain secrets.
    /// </summary>
    public string RulesToJson()
    {
        IssuerEntry[] entries =
        [
            .. from entry in Issuers.OrderBy(static entry => entry.Issuer, StringComparer.Ordinal)
               let rules = entry.Rules.Select(
                   static rule => rule with { Claims = new(rule.Claims.OrderBy(static c => c.Key, StringComparer.Ordinal)) })
               select new IssuerEntry(entry.Audience, [.. rules], entry.Issuer),
        ];
        return new IssuerList(entries).ToJson();
    }

    public string HashOfRules() => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(RulesToJson())), 0, HashBytes);

    /// <param name="flag">A path, or the JSON itself, also after "base64:".</param>
    /// <param name="previous">The list in effect; null at startup.</param>
    /// <exception cref="FormatException">The list is unreadable or invalid.</exception>
    public static IssuerList Read(string flag, IssuerList? previous = null)
    {
        try
        {
            string text = flag.TrimStart().StartsWith('{') ? flag : ReadText(flag);
            IssuerList? list = JsonSerializer.Deserialize(text, Json.Default.IssuerList);
            Require(list is not null, "expected an object with issuers");
            return new IssuerList([.. list.Issuers.Select(entry => Complete(entry, previous))]);
        }
        catch (Exception e) when (e is JsonException or FormatException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            string hint = e is JsonException { Path: { } path } && path.Contains(".claims", StringComparison.Ordinal)
                ? " Each claim takes one string: quote booleans and numbers, as in \"true\""
                : "";
            throw new FormatException($"--auth-issuers: {e.Message}{hint}", e);
        }
    }

    private static IssuerEntry Complete(IssuerEntry? entry, IssuerList? previous)
    {
        Require(entry is { Audience.Length: > 0 }, "each issuer needs an audience");
        Require(
            entry.Rules.All(static rule => rule is { User.Length: > 0, Claims.Count: > 0 } && !rule.Claims.Values.Any(string.IsNullOrEmpty)),
            "each rule needs a user and at least one claim, and no claim may be empty");
        Require(entry.KeysUrl is null || entry.KeysFile is null, "keysUrl and keysFile are mutually exclusive");
        // Discovery may lead to any host, which must not get this member's token.
        Require(entry.TokenFile is null || entry.KeysUrl is not null, "tokenFile needs keysUrl");
        Require(entry.Issuer.Length > 0 || entry.TokenFile is not null, "each entry needs an issuer, or a tokenFile whose token names one");
        Require(
            entry.KeysFile is not null || KeySource.IsSecure(entry.KeysUrl ?? entry.Issuer, allowsLoopback: true),
            "keysUrl, or else issuer, must be an https URL without credentials");
        return entry is { Issuer: "", TokenFile: { } file }
            ? entry with { Issuer = IssuerOf(file) ?? previous?.Issuers.FirstOrDefault(old => old.TokenFile == file)?.Issuer ?? "" }
            : entry;
    }

    private static string? IssuerOf(string tokenFile)
    {
        try
        {
            return TokenRules.Parse(File.ReadAllText(tokenFile).Trim())?.Issuer;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The issuer provides this file, and a start must not depend on the issuer. Fetching the keys reports the problem.
            return null;
        }
    }

    private static void Require([DoesNotReturnIf(false)] bool holds, string problem)
    {
        if (!holds)
            throw new JsonException(problem);
    }

    [JsonSourceGenerationOptions(
        PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        AllowDuplicateProperties = false,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true)]
    [JsonSerializable(typeof(IssuerList))]
    private sealed partial class Json : JsonSerializerContext;
}

/// <summary>One issuer and audience. The issuer is empty until the token file has named it.</summary>
internal sealed record IssuerEntry(
    string Audience,
    IssuerRule[] Rules,
    string Issuer = "",
    string? NameClaim = null,
    string? KeysUrl = null,
    string? KeysFile = null,
    string? CaFile = null,
    string? TokenFile = null)
{
    internal KeySource Source => new(Issuer, KeysUrl, KeysFile, CaFile, TokenFile);
}

/// <summary>A token with all of these claims acts as the user.</summary>
internal sealed record IssuerRule(Dictionary<string, string> Claims, string User);
