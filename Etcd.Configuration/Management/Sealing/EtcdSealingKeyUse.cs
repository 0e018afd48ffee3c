namespace Etcd.Configuration;

/// <summary>
/// The usage of one sealing key: how many instances have its private key, and which instances and values still need it.
/// </summary>
public sealed class EtcdSealingKeyUse
{
    internal EtcdSealingKeyUse(string keyId) => KeyId = keyId;

    /// <summary>The <see cref="EtcdSealingKey.Id"/>.</summary>
    public string KeyId { get; }

    /// <summary>The number of reporting instances that have the key.</summary>
    public int HeldBy { get; internal init; }

    /// <summary>The number of reporting instances whose settings or candidate need it, in any of their layers.</summary>
    public int UsedBy { get; internal init; }

    /// <summary>
    /// The number of instances that need the key but no longer have it, or can no longer read its file. They keep their values, but
    /// could not restart.
    /// </summary>
    public int MissingOn { get; internal init; }

    /// <summary>The number of values below the prefix that are sealed for it, including overridden ones.</summary>
    public int StoredValues { get; internal init; }

    /// <summary>Whether it can be retired. A revert or a restore may need it again.</summary>
    public bool IsUnused => UsedBy + StoredValues == 0;
}
