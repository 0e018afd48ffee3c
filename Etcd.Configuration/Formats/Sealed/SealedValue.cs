using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Text.Unicode;

namespace Etcd.Configuration.Formats;

/// <summary>
/// <c>sealed:jwe:HEADER.KEY.IV.CIPHERTEXT.TAG</c>, a compact JWE (RFC 7516) whose protected header is
/// <c>{"etcd_setting":"Db:Password","alg":"RSA-OAEP-256","enc":"A256GCM","kid":THUMBPRINT}</c>. Failures are FormatExceptions that quote no value.
/// </summary>
internal sealed partial class SealedValue
{
    public const string Marker = "sealed:jwe:";
    public const string CannotOpen = "cannot be opened";

    // {"etcd_setting" in base64. It gives away a value whose marker is corrupt or was not copied.
    private const string HeaderStart = "eyJldGNkX3NldHRpbmci";
    private const string Algorithm = "RSA-OAEP-256", Encryption = "A256GCM";
    private const string Corrupt = "it is corrupt or was changed";
    private const int KeyBytes = 32, IvBytes = 12, TagBytes = 16;

    private readonly byte[] _header, _wrappedKey, _iv, _ciphertext, _tag;

    private SealedValue(string[] parts)
    {
        if (Array.ConvertAll(parts, static part => Base64Url.DecodeFromChars(part)) is not [var json, var key, { Length: IvBytes } iv, var text, { Length: TagBytes } tag])
            throw new FormatException();
        (_header, _wrappedKey, _iv, _ciphertext, _tag) = (Encoding.ASCII.GetBytes(parts[0]), key, iv, text, tag);
        using var header = JsonDocument.Parse(json, new() { AllowDuplicateProperties = false });
        (Name, KeyId) = (Field("etcd_setting"), Field("kid"));
        if (Field("alg") != Algorithm || Field("enc") != Encryption || header.RootElement.EnumerateObject().Any(static p => p.Name is "zip" or "crit"))
            throw new FormatException();

        // Validate the fields, because error messages quote the name and the key ID.
        string Field(string name) => header.RootElement.GetProperty(name).GetString() is { } value && IsName(value) ? value : throw new FormatException();
    }

    public string Name { get; }

    public string KeyId { get; }

    [GeneratedRegex(Marker + "[A-Za-z0-9_.-]*")]
    private static partial Regex Pattern { get; }

    public static bool IsName(string name) => name.Length is > 0 and <= 1024 && !name.Any(char.IsControl);

    /// <summary>Whether a text has a sealed value anywhere, even a corrupt one.</summary>
    public static bool OccursIn([NotNullWhen(true)] string? text) =>
        text is not null && (text.Contains(Marker, StringComparison.Ordinal) || text.Contains(HeaderStart, StringComparison.Ordinal));

    /// <summary>Finds the sealed values in a document of any format.</summary>
    public static IEnumerable<string> AllIn(string? text) => Pattern.Matches(text ?? "").Select(static match => match.Value);

    public static SealedValue? TryParse(string? text)
    {
        try
        {
            return text?.Trim() is { } value && value.StartsWith(Marker, StringComparison.Ordinal) ? new(value[Marker.Length..].Split('.')) : null;
        }
        catch (Exception e) when (e is FormatException or JsonException or KeyNotFoundException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <param name="text">The value.</param>
    /// <param name="names">The names that it may be sealed for; null for any.</param>
    public static SealedValue Parse(string text, IReadOnlyList<string>? names)
    {
        SealedValue value = TryParse(text) ?? throw new FormatException(AllIn(text).Any(static part => TryParse(part) is not null)
            ? "it has other text around it; seal the whole value"
            : $"{Corrupt}: expected '{Marker}' and a JWE with {Algorithm}, {Encryption}, kid and etcd_setting");
        return names is null || names.Contains(value.Name, StringComparer.OrdinalIgnoreCase)
            ? value
            : throw new FormatException($"it was sealed for the name '{value.Name}', not for '{names[^1]}'");
    }

    public static string Seal(string name, string value, RSA key)
    {
        var json = new JsonObject { ["etcd_setting"] = name, ["alg"] = Algorithm, ["enc"] = Encryption, ["kid"] = PemKeys.IdOf(key) };
        byte[] header = Encoding.UTF8.GetBytes(json.ToJsonString()), text = Encoding.UTF8.GetBytes(value), tag = new byte[TagBytes];
        byte[] contentKey = RandomNumberGenerator.GetBytes(KeyBytes), iv = RandomNumberGenerator.GetBytes(IvBytes);
        using var aes = new AesGcm(contentKey, TagBytes);
        aes.Encrypt(iv, text, text, tag, Base64Url.EncodeToUtf8(header));
        byte[][] parts = [header, key.Encrypt(contentKey, RSAEncryptionPadding.OaepSHA256), iv, text, tag];
        return Marker + string.Join('.', parts.Select(static part => Base64Url.EncodeToString(part)));
    }

    /// <param name="held">The IDs of the available keys.</param>
    /// <param name="problem">Why others may be missing, as sentences; null if all could be read.</param>
    public string DescribeMissingKey(IEnumerable<string> held, string? problem = null)
    {
        string keys = held.Any() ? $"the private keys are {string.Join(", ", held)}"
            : problem is null ? "no private key is set"
            : "no private key could be read";
        return $"it was sealed for the key {KeyId}, but {keys}. {problem}".TrimEnd(' ', '.');
    }

    public string Open(RSA key)
    {
        byte[] text = new byte[_ciphertext.Length];
        using var aes = new AesGcm(Unwrap(key) is { Length: KeyBytes } contentKey ? contentKey : RandomNumberGenerator.GetBytes(KeyBytes), TagBytes);
        try
        {
            aes.Decrypt(_iv, _ciphertext, _tag, text, _header);
        }
        catch (CryptographicException)
        {
            throw new FormatException(Corrupt);
        }

        return Utf8.IsValid(text) ? Encoding.UTF8.GetString(text) : throw new FormatException("its content is not UTF-8");
    }

    // A user who can write values and read reports must not be able to tell bad padding from a bad tag (RFC 7516, section 11.5).
    private byte[]? Unwrap(RSA key)
    {
        try
        {
            return key.Decrypt(_wrappedKey, RSAEncryptionPadding.OaepSHA256);
        }
        catch (CryptographicException)
        {
            return null;
        }
    }
}
