using Etcd.CommandLine;
using Google.Protobuf;

namespace Etcd.Ctl.Keys;

/// <summary>A half-open key range in the protocol's form. An end of one zero byte means that the range has no end.</summary>
/// <param name="Key">The first key.</param>
/// <param name="End">The exclusive end; empty for a single key.</param>
internal readonly record struct KeyRange(ByteString Key, ByteString End)
{
    private static readonly ByteString Zero = ByteString.CopyFrom(0);

    /// <summary>The bytes of an argument.</summary>
    public static ByteString BytesOf(string argument) => ByteString.CopyFrom(RawText.Encode(argument));

    /// <summary>The keys that get and del select: a key and either an end, <c>--prefix</c> or <c>--from-key</c>.</summary>
    public static KeyRange Of(IReadOnlyList<string> arguments, bool isPrefix, bool isFromKey) => arguments switch
    {
        [string key] => isPrefix ? Prefix(key) : isFromKey ? From(key) : One(key),
        _ when isPrefix || isFromKey =>
            throw Refusals.BadArguments("too many arguments, only accept one argument when `--prefix` or `--from-key` is set"),
        _ => Between(arguments[0], arguments[1]),
    };

    /// <summary>One key.</summary>
    public static KeyRange One(string key) => new(BytesOf(key), ByteString.Empty);

    /// <summary>The keys before an end.</summary>
    public static KeyRange Between(string key, string end) => new(BytesOf(key), BytesOf(end));

    /// <summary>The key and all keys after it.</summary>
    public static KeyRange From(string key) => new(key.Length == 0 ? Zero : BytesOf(key), Zero);

    /// <summary>The keys with a prefix; all if it is empty.</summary>
    public static KeyRange Prefix(string prefix)
    {
        // The end is the prefix with its last byte incremented, after dropping trailing 0xFF bytes.
        byte[] end = [.. RawText.Encode(prefix).Reverse().SkipWhile(b => b == byte.MaxValue).Reverse()];
        if (end.Length == 0)
            return From(prefix);

        end[^1]++;
        return new KeyRange(BytesOf(prefix), ByteString.CopyFrom(end));
    }
}
