using System.Text.Json.Serialization;

namespace Etcd.Configuration;

/// <summary>The change of one key.</summary>
/// <param name="Key">The full key.</param>
/// <param name="OldValue">The value before; null if the key is added.</param>
/// <param name="NewValue">The value after; null if the key is deleted.</param>
public sealed record EtcdSettingChange(string Key, string? OldValue, string? NewValue)
{
    /// <summary>Whether either value should be masked; see <see cref="EtcdSecrets"/>.</summary>
    [JsonIgnore]
    public bool IsSecret => IsMasked(OldValue) || IsMasked(NewValue);

    /// <summary>Returns only the key, so that logging a change reveals no value.</summary>
    public override string ToString() => Key;

    private bool IsMasked(string? value) => value is not null && EtcdSecrets.LooksSecret(Key, value);
}
