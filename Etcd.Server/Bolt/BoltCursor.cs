namespace Etcd.Server.Bolt;

/// <summary>Reads keys and values once, in order of the keys' bytes. One thread.</summary>
internal abstract class BoltCursor
{
    /// <summary>The key; valid until the next <see cref="MoveNext"/>.</summary>
    public abstract ReadOnlySpan<byte> Key { get; }

    /// <summary>The value; valid until the next <see cref="MoveNext"/>.</summary>
    public abstract ReadOnlySpan<byte> Value { get; }

    /// <summary>The length of <see cref="Value"/>, which a cursor may know without reading it.</summary>
    public virtual int ValueLength => Value.Length;

    /// <summary>Moves to the next key, at first to the first one. False at the end.</summary>
    public abstract bool MoveNext();
}
