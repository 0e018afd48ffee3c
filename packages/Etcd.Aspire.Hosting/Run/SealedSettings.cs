using System.Security.Cryptography;
using Etcd.Configuration;
using Etcd.Server.Io.Os;

namespace Aspire.Hosting.Run;

/// <summary>A service's secret parameters, and the key that seals them in local runs.</summary>
internal sealed class SealedSettings(string service, string prefix, Dictionary<string, ParameterResource> secrets)
{
    private const int KeyBits = 3072;

    private string _keyFile = "";

    public string Service => service;

    public string Prefix => prefix;

    public IReadOnlyCollection<string> Names => secrets.Keys;

    /// <summary>The parameter that gives a deployment the private key; null in a local run.</summary>
    public ParameterResource? KeyParameter { get; set; }

    /// <summary>In base64, as is <see cref="PublicKey"/>.</summary>
    public string PrivateKey => Convert.ToBase64String(File.ReadAllBytes(_keyFile));

    public string PublicKey { get; private set; } = "";

    /// <summary>The key is kept in the cluster's folder, so that it lasts as long as the values that were sealed for it.</summary>
    public void EnsureKey(string clusterFolder)
    {
        _keyFile = Path.Combine(Directory.CreateDirectory(Path.Combine(clusterFolder, "sealing")).FullName, $"{service}.key");
        using var key = RSA.Create(KeyBits);
        if (!File.Exists(_keyFile))
            PrivateFile.Write(_keyFile, key.ExportPkcs8PrivateKeyPem());

        try
        {
            key.ImportFromPem(File.ReadAllText(_keyFile));
        }
        catch (Exception e) when (e is ArgumentException or CryptographicException)
        {
            throw new DistributedApplicationException($"{_keyFile} is not one private RSA key. Delete it to get a new one.", e);
        }

        string publicFile = Path.ChangeExtension(_keyFile, "pem");
        File.WriteAllText(publicFile, key.ExportSubjectPublicKeyInfoPem());
        PublicKey = Convert.ToBase64String(File.ReadAllBytes(publicFile));
    }

    /// <summary>
    /// Seals the secrets, but keeps a stored value that holds the same secret. Sealing is randomized, so each start would otherwise be a
    /// change.
    /// </summary>
    public async Task<IReadOnlyDictionary<string, string?>> SealAsync(EtcdSettingsStore store, CancellationToken cancellationToken)
    {
        IReadOnlyDictionary<string, string?> stored = await store.ExportAsync(cancellationToken);
        Dictionary<string, string?> values = [];
        foreach ((string name, ParameterResource parameter) in secrets)
        {
            string secret = await parameter.GetValueAsync(cancellationToken) is { Length: > 0 } given ? given
                : throw new DistributedApplicationException($"The parameter '{parameter.Name}' is empty.");
            values[name] = stored.GetValueOrDefault(name) is { } old && TryOpen(name, old) == secret ? old : EtcdSealingKey.Parse(PublicKey).Seal(name, secret);
        }

        return values;
    }

    private string? TryOpen(string name, string value)
    {
        try
        {
            return EtcdSealingKey.Open(name, value, _keyFile);
        }
        catch (EtcdConfigurationException)
        {
            return null;
        }
    }
}
