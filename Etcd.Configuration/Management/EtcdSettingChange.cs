using System.Text;
using System.Text.Json.Serialization;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Management;

namespace Etcd.Configuration;

/// <summary>The change of one key.</summary>
/// <param name="Key">The full key.</param>
/// <param name="OldValue">The value before; null if the key is added.</param>
/// <param name="NewValue">The value after; null if the key is deleted.</param>
public sealed record EtcdSettingChange(string Key, string? OldValue, string? NewValue)
{
    /// <summary>Whether either value should be masked; see <see cref="EtcdSecrets"/>.</summary>
    [JsonIgnore]
    public bool IsSecret => Mask() != this;

    /// <summary>
    /// Whether a sibling setting labels this value as a secret. The history stores this flag, because it does not store unchanged
    /// siblings.
    /// </summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal bool? IsLabeledSecret { get; init; }

    /// <summary>The change between two states of any key, for masking. Bytes that are not text become U+FFFD.</summary>
    /// <param name="before">The earlier state; null if the key is added.</param>
    /// <param name="after">The later state; null if the key is deleted.</param>
    public static EtcdSettingChange Between(EtcdKeyValue? before, EtcdKeyValue? after)
    {
        return new((before ?? after)?.Key.ToString() ?? "", TextOf(before), TextOf(after));

        static string? TextOf(EtcdKeyValue? item) => item is null ? null : SettingText.Decode(item.Value) ?? Encoding.UTF8.GetString(item.Value.Span);
    }

    /// <summary>Returns the change for display, without secrets. Changed credentials in a connection string read <c>(new secret)</c>.</summary>
    public EtcdSettingChange Mask()
    {
        string? before = EtcdSecrets.Mask(Key, OldValue, IsLabeledSecret), after = EtcdSecrets.Mask(Key, NewValue, IsLabeledSecret);
        if (after != EtcdSecrets.Hidden && OldValue is not null && NewValue is not null && ConnectionStrings.DifferInCredentials(OldValue, NewValue))
            after = ConnectionStrings.Mask(NewValue, "(new secret)");
        return before == OldValue && after == NewValue ? this : this with { OldValue = BesideSecret(before, OldValue), NewValue = BesideSecret(after, NewValue) };
    }

    /// <summary>Compares the key and the values.</summary>
    public bool Equals(EtcdSettingChange? other) => other is not null && (Key, OldValue, NewValue) == (other.Key, other.OldValue, other.NewValue);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Key, OldValue, NewValue);

    /// <summary>Returns only the key, so that logging a change reveals no value.</summary>
    public override string ToString() => Key;

    // A value that replaces a secret, or is replaced by one, is probably a secret too.
    private static string? BesideSecret(string? masked, string? value) =>
        value is not null && masked == value && !SettingText.IsPlaceholder(value) && ConnectionStrings.Mask(value, "") is null
            ? EtcdSecrets.Hidden
            : masked;
}
