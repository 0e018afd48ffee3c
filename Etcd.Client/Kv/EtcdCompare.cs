using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Client;

/// <summary>
/// A transaction condition: compares a property of one key, or of every key in a range, with a number or value. A missing key has version and
/// revisions 0. Conditions that compare the same thing are equal, so a test can look for one in <see cref="EtcdTxn.Conditions"/>.
/// </summary>
/// <example>
/// <code>
/// EtcdCompare absent = EtcdCompare.NotExists("locks/a");
/// EtcdCompare unchanged = EtcdCompare.ModRevision("config/color").EqualTo(seen.ModRevision);
/// </code>
/// </example>
public sealed class EtcdCompare : IEquatable<EtcdCompare>
{
    private readonly EtcdRange _range;
    private readonly Compare.Types.CompareTarget _target;
    private readonly Compare.Types.CompareResult _result;
    private readonly long _number;
    private readonly EtcdValue _value;

    private EtcdCompare(EtcdRange range, Compare.Types.CompareTarget target, Compare.Types.CompareResult result, long number, EtcdValue value)
    {
        if (range.Start.IsEmpty)
            throw new ArgumentException("The key of a condition must not be empty.", nameof(range));
        _range = range;
        _target = target;
        _result = result;
        _number = number;
        _value = value;
    }

    /// <summary>The key or keys that it is about, without the client's namespace.</summary>
    public EtcdRange Range => _range;

    /// <summary>The key exists.</summary>
    public static EtcdCompare Exists(EtcdKey key) => CreateRevision(key).NotEqualTo(0);

    /// <summary>The key does not exist.</summary>
    public static EtcdCompare NotExists(EtcdKey key) => CreateRevision(key).EqualTo(0);

    /// <summary>The number of changes since the key was created.</summary>
    public static EtcdNumberCompare Version(EtcdKey key) => Version(EtcdRange.Single(key));

    /// <summary>The same for every key in a range.</summary>
    public static EtcdNumberCompare Version(EtcdRange range) => new(range, Compare.Types.CompareTarget.Version);

    /// <summary>The revision that created the key.</summary>
    public static EtcdNumberCompare CreateRevision(EtcdKey key) => CreateRevision(EtcdRange.Single(key));

    /// <summary>The same for every key in a range.</summary>
    public static EtcdNumberCompare CreateRevision(EtcdRange range) => new(range, Compare.Types.CompareTarget.Create);

    /// <summary>The revision of the last change.</summary>
    public static EtcdNumberCompare ModRevision(EtcdKey key) => ModRevision(EtcdRange.Single(key));

    /// <summary>The same for every key in a range.</summary>
    public static EtcdNumberCompare ModRevision(EtcdRange range) => new(range, Compare.Types.CompareTarget.Mod);

    /// <summary>The id of the key's lease; 0 for none.</summary>
    public static EtcdNumberCompare Lease(EtcdKey key) => Lease(EtcdRange.Single(key));

    /// <summary>The same for every key in a range.</summary>
    public static EtcdNumberCompare Lease(EtcdRange range) => new(range, Compare.Types.CompareTarget.Lease);

    /// <summary>The value, compared bytewise. Every comparison is false for a missing key.</summary>
    public static EtcdValueCompare Value(EtcdKey key) => Value(EtcdRange.Single(key));

    /// <summary>The same for every key in a range.</summary>
    public static EtcdValueCompare Value(EtcdRange range) => new(range);

    /// <inheritdoc/>
    public bool Equals(EtcdCompare? other) =>
        other is not null && (_range, _target, _result, _number, _value) == (other._range, other._target, other._result, other._number, other._value);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as EtcdCompare);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(_range, _target, _result, _number, _value);

    /// <summary>The comparison for display, such as <c>Mod(config/color) Equal 7</c>. It gives only the length of a value.</summary>
    public override string ToString() =>
        $"{_target}({_range}) {_result} " + (_target == Compare.Types.CompareTarget.Value ? $"{_value.Length} bytes" : $"{_number}");

    internal static EtcdCompare Make(EtcdRange range, Compare.Types.CompareTarget target, Compare.Types.CompareResult result, long number) =>
        new(range, target, result, number, default);

    internal static EtcdCompare Make(EtcdRange range, Compare.Types.CompareResult result, EtcdValue value) =>
        new(range, Compare.Types.CompareTarget.Value, result, 0, value);

    internal Compare ToMessage(EtcdKey prefix)
    {
        EtcdRange range = _range.Below(prefix);
        var message = new Compare { Key = range.Start.ToByteString(), RangeEnd = range.End.ToByteString(), Target = _target, Result = _result };
        switch (_target)
        {
            case Compare.Types.CompareTarget.Version:
                message.Version = _number;
                break;
            case Compare.Types.CompareTarget.Create:
                message.CreateRevision = _number;
                break;
            case Compare.Types.CompareTarget.Mod:
                message.ModRevision = _number;
                break;
            case Compare.Types.CompareTarget.Lease:
                message.Lease = _number;
                break;
            default:
                message.Value = _value.ToByteString();
                break;
        }

        return message;
    }
}

/// <summary>A numeric property of a key, for use in a condition.</summary>
public readonly struct EtcdNumberCompare : IEquatable<EtcdNumberCompare>
{
    private readonly EtcdRange _range;
    private readonly Compare.Types.CompareTarget _target;

    internal EtcdNumberCompare(EtcdRange range, Compare.Types.CompareTarget target)
    {
        _range = range;
        _target = target;
    }

    /// <summary>Whether both refer to the same property of the same keys.</summary>
    public static bool operator ==(EtcdNumberCompare left, EtcdNumberCompare right) => left.Equals(right);

    /// <summary>Whether they refer to different properties or keys.</summary>
    public static bool operator !=(EtcdNumberCompare left, EtcdNumberCompare right) => !left.Equals(right);

    /// <summary>Holds if the property equals the number.</summary>
    public EtcdCompare EqualTo(long number) => EtcdCompare.Make(_range, _target, Compare.Types.CompareResult.Equal, number);

    /// <summary>Holds if the property differs from the number.</summary>
    public EtcdCompare NotEqualTo(long number) => EtcdCompare.Make(_range, _target, Compare.Types.CompareResult.NotEqual, number);

    /// <summary>Holds if the property is greater than the number.</summary>
    public EtcdCompare GreaterThan(long number) => EtcdCompare.Make(_range, _target, Compare.Types.CompareResult.Greater, number);

    /// <summary>Holds if the property is less than the number.</summary>
    public EtcdCompare LessThan(long number) => EtcdCompare.Make(_range, _target, Compare.Types.CompareResult.Less, number);

    /// <inheritdoc/>
    public bool Equals(EtcdNumberCompare other) => _range == other._range && _target == other._target;

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is EtcdNumberCompare other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(_range, _target);
}

/// <summary>The value of a key, for use in a condition.</summary>
public readonly struct EtcdValueCompare : IEquatable<EtcdValueCompare>
{
    private readonly EtcdRange _range;

    internal EtcdValueCompare(EtcdRange range) => _range = range;

    /// <summary>Whether both refer to the same keys.</summary>
    public static bool operator ==(EtcdValueCompare left, EtcdValueCompare right) => left.Equals(right);

    /// <summary>Whether they refer to different keys.</summary>
    public static bool operator !=(EtcdValueCompare left, EtcdValueCompare right) => !left.Equals(right);

    /// <summary>Holds if the key has this value.</summary>
    public EtcdCompare EqualTo(EtcdValue value) => EtcdCompare.Make(_range, Compare.Types.CompareResult.Equal, value);

    /// <summary>Holds if the key has a different value.</summary>
    public EtcdCompare NotEqualTo(EtcdValue value) => EtcdCompare.Make(_range, Compare.Types.CompareResult.NotEqual, value);

    /// <summary>Holds if the key's value sorts after this one, in byte order.</summary>
    public EtcdCompare GreaterThan(EtcdValue value) => EtcdCompare.Make(_range, Compare.Types.CompareResult.Greater, value);

    /// <summary>Holds if the key's value sorts before this one, in byte order.</summary>
    public EtcdCompare LessThan(EtcdValue value) => EtcdCompare.Make(_range, Compare.Types.CompareResult.Less, value);

    /// <inheritdoc/>
    public bool Equals(EtcdValueCompare other) => _range == other._range;

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is EtcdValueCompare other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => _range.GetHashCode();
}
