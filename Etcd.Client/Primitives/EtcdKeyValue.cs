using System.Text.Json.Serialization.Metadata;
using Etcd.Protocol.Mvccpb;
using Etcd.Protocol.Wire;

namespace Etcd.Client;

/// <summary>A key with its value and metadata at one revision of the store. Immutable.</summary>
public sealed class EtcdKeyValue
{
    private const uint KeyField = (1 << 3) | 2;
    private const uint CreateField = 2 << 3;
    private const uint ModField = 3 << 3;
    private const uint VersionField = 4 << 3;
    private const uint ValueField = (5 << 3) | 2;
    private const uint LeaseField = 6 << 3;

    private readonly ReadOnlyMemory<byte> _value;
    private ReadOnlyMemory<byte> _key;

    /// <summary>Creates a key as etcd would return it, for example from saved data or in a test.</summary>
    public EtcdKeyValue(EtcdKey key, EtcdValue value, long createRevision, long modRevision, long version, EtcdLeaseId lease = default)
    {
        (_key, _value) = (key.Memory, value.Memory);
        (CreateRevision, ModRevision, Version, Lease) = (createRevision, modRevision, version, lease);
    }

    internal EtcdKeyValue(KeyValue message, int prefixLength)
    {
        _key = message.Key.Memory[prefixLength..];
        _value = message.Value.Memory;
        CreateRevision = message.CreateRevision;
        ModRevision = message.ModRevision;
        Version = message.Version;
        Lease = new EtcdLeaseId(message.Lease);
    }

    private EtcdKeyValue(ReadOnlySpan<byte> message)
    {
        ReadOnlySpan<byte> key = default;
        ReadOnlySpan<byte> value = default;
        var reader = new ProtoReader(message);
        for (uint tag = reader.ReadTag(); tag != 0; tag = reader.ReadTag())
        {
            switch (tag)
            {
                case KeyField:
                    key = reader.ReadBytes();
                    break;
                case CreateField:
                    CreateRevision = reader.ReadInt64();
                    break;
                case ModField:
                    ModRevision = reader.ReadInt64();
                    break;
                case VersionField:
                    Version = reader.ReadInt64();
                    break;
                case ValueField:
                    value = reader.ReadBytes();
                    break;
                case LeaseField:
                    Lease = new EtcdLeaseId(reader.ReadInt64());
                    break;
                default:
                    reader.Skip(tag);
                    break;
            }
        }

        byte[] bytes = new byte[key.Length + value.Length];
        key.CopyTo(bytes);
        value.CopyTo(bytes.AsSpan(key.Length));
        _key = bytes.AsMemory(0, key.Length);
        _value = bytes.AsMemory(key.Length);
    }

    /// <summary>The key, without the client's namespace.</summary>
    public EtcdKey Key => _key;

    /// <summary>The value; empty if only keys were requested, and for a deleted key.</summary>
    public EtcdValue Value => _value;

    /// <summary>The revision that created the key, most recently if it was deleted in between.</summary>
    public long CreateRevision { get; }

    /// <summary>The revision of the last change.</summary>
    public long ModRevision { get; }

    /// <summary>The number of changes since the key was created; 1 for a new key.</summary>
    public long Version { get; }

    /// <summary>The lease that the key is attached to; none if it does not expire.</summary>
    public EtcdLeaseId Lease { get; }

    /// <summary>Deserializes the value from JSON.</summary>
    public T? ReadJson<T>(JsonTypeInfo<T> type) => Value.ReadJson(type);

    /// <summary>Deserializes the value.</summary>
    public T Read<T>(IEtcdSerializer<T> serializer) => Value.Read(serializer);

    /// <summary>Formats key and value as text.</summary>
    public override string ToString() => $"{Key} = {Value}";

    /// <summary>Parses an encoded mvccpb.KeyValue, with the whole key. Copies key and value.</summary>
    internal static EtcdKeyValue Read(ReadOnlySpan<byte> message) => new(message);

    /// <summary>Removes the namespace. Call it only before the object is shared.</summary>
    internal void CutPrefix(int length) => _key = _key[length..];

    /// <summary>A copy without the namespace, which shares the memory.</summary>
    internal EtcdKeyValue WithoutPrefix(int length)
    {
        var item = (EtcdKeyValue)MemberwiseClone();
        item.CutPrefix(length);
        return item;
    }

    internal static EtcdKeyValue? From(KeyValue? message, int prefixLength) =>
        message is null ? null : new EtcdKeyValue(message, prefixLength);

    internal static EtcdKeyValue[] From(IReadOnlyList<KeyValue> messages, int prefixLength)
    {
        if (messages.Count == 0)
            return [];
        var all = new EtcdKeyValue[messages.Count];
        for (int i = 0; i < all.Length; i++)
            all[i] = new EtcdKeyValue(messages[i], prefixLength);
        return all;
    }
}
