using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration;

/// <summary>A service's public key. It seals values that only a provider with the private key can open. Immutable.</summary>
public sealed class EtcdSealingKey
{
    private readonly RSAParameters _numbers;

    private EtcdSealingKey(string pem, string origin)
    {
        using RSA key = PemKeys.Parse(pem, "PUBLIC", origin) is [var only] ? only
            : throw new EtcdConfigurationException($"{origin} has several public keys, but a value is sealed for one.");
        (_numbers, Id) = (key.ExportParameters(includePrivateParameters: false), PemKeys.IdOf(key));
    }

    /// <summary>The key's JWK thumbprint, by which sealed values and reports name it.</summary>
    public string Id { get; }

    /// <summary>Reads a PEM file. Never take a public key from etcd: its writers could replace it.</summary>
    /// <exception cref="EtcdConfigurationException">The file cannot be read, or is not one public RSA key of at least 2048 bits.</exception>
    public static EtcdSealingKey Read(string path)
    {
        ArgumentNullException.ThrowIfNull(path);
        return new(PemKeys.ReadFile(path), $"'{path}'");
    }

    /// <summary>Parses PEM, or the base64 of it.</summary>
    /// <exception cref="EtcdConfigurationException">It is not one public RSA key of at least 2048 bits.</exception>
    public static EtcdSealingKey Parse(string pem)
    {
        ArgumentNullException.ThrowIfNull(pem);
        return new(pem, "The key");
    }

    /// <summary>Whether a text is a well-formed sealed value.</summary>
    public static bool IsSealed([NotNullWhen(true)] string? value) => SealedValue.TryParse(value) is not null;

    /// <summary>Opens a value, for example to seal it for another key. Applications leave this to the provider.</summary>
    /// <param name="name">The name that it was sealed for.</param>
    /// <param name="value">The sealed value.</param>
    /// <param name="privateKeyFile">A PEM file with one or more private keys.</param>
    /// <exception cref="EtcdConfigurationException">The name or the key is wrong, or the value is corrupt.</exception>
    public static string Open(string name, string value, string privateKeyFile)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(value);
        ArgumentNullException.ThrowIfNull(privateKeyFile);
        List<RSA> keys = PemKeys.Parse(PemKeys.ReadFile(privateKeyFile), "PRIVATE", $"'{privateKeyFile}'");
        try
        {
            var parsed = SealedValue.Parse(value, [name]);
            return parsed.Open(keys.Find(key => PemKeys.IdOf(key) == parsed.KeyId) ?? throw new FormatException(parsed.DescribeMissingKey(keys.Select(PemKeys.IdOf))));
        }
        catch (FormatException e)
        {
            throw new EtcdConfigurationException($"The sealed value of '{name}' {SealedValue.CannotOpen}: {e.Message}.");
        }
        finally
        {
            keys.ForEach(static key => key.Dispose());
        }
    }

    /// <summary>Whether a text is a value that was sealed for this key.</summary>
    public bool IsKeyOf(string? value) => SealedValue.TryParse(value)?.KeyId == Id;

    /// <summary>Seals a value exactly as it is. Each call returns another text.</summary>
    /// <param name="name">The setting's name within its layer, such as <c>ConnectionStrings:Db</c>. The value opens under no other name.</param>
    /// <param name="value">The secret.</param>
    /// <exception cref="EtcdConfigurationException">The name is invalid, or the value is empty or already sealed.</exception>
    public string Seal(string name, string value)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(value);
        if (!SealedValue.IsName(name))
            throw new EtcdConfigurationException("The setting's name is empty, too long, or has control characters.");
        // Reject these mistakes now, because nobody could notice them once the value is encrypted.
        if (value.Length == 0 || SealedValue.OccursIn(value))
            throw new EtcdConfigurationException($"The value to seal is {(value.Length == 0 ? "empty" : "already sealed")}.");
        using var key = RSA.Create(_numbers);
        return SealedValue.Seal(name, value, key);
    }
}
