using Etcd.CommandLine;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Keys;

/// <summary>Reads the conditions of a transaction: <c>mod("key") > "0"</c>.</summary>
internal static class Comparison
{
    /// <summary>Parses a condition.</summary>
    /// <exception cref="CommandFailedException">The line is not a valid condition.</exception>
    public static Compare Parse(string line)
    {
        int open = line.IndexOf('(', StringComparison.Ordinal);
        if (open < 0)
            throw Refuse($"malformed comparison: {line}");

        string target = line[..open];
        (string key, string relation, string value) = TakeParts(line, target, line[(open + 1)..]);
        var compare = new Compare { Key = KeyRange.BytesOf(key), Result = ResultOf(relation, line) };
        switch (target)
        {
            case "ver" or "version":
                (compare.Target, compare.Version) = (Compare.Types.CompareTarget.Version, NumberOf(value, line));
                break;
            case "c" or "create":
                (compare.Target, compare.CreateRevision) = (Compare.Types.CompareTarget.Create, NumberOf(value, line));
                break;
            case "m" or "mod":
                (compare.Target, compare.ModRevision) = (Compare.Types.CompareTarget.Mod, NumberOf(value, line));
                break;
            case "val" or "value":
                (compare.Target, compare.Value) = (Compare.Types.CompareTarget.Value, KeyRange.BytesOf(value));
                break;
            case "lease":
                // In hexadecimal, as etcdctl shows ids and --lease takes them.
                (compare.Target, compare.Lease) = (Compare.Types.CompareTarget.Lease, NumberOf(value, line, GoValue.ParseHex));
                break;
            default:
                throw Refuse($"malformed comparison: {line} (unknown target {target})");
        }

        return compare;
    }

    // "key") = "value"
    private static (string Key, string Relation, string Value) TakeParts(string line, string target, string text)
    {
        int keyLength = GoQuoted.Take(text, out string key);
        string rest = text[keyLength..];
        string relation = "";
        string value = "";
        if (keyLength > 0 && rest.StartsWith(')'))
        {
            rest = rest[1..].TrimStart();
            relation = string.Concat(rest.TakeWhile(c => !char.IsWhiteSpace(c)));
            if (GoQuoted.Take(rest[relation.Length..].TrimStart(), out value) > 0)
                return (key, relation, value);
        }

        throw Refuse($"malformed comparison: {line}; got {target}({GoText.Quote(key)}) {relation} {GoText.Quote(value)}");
    }

    private static Compare.Types.CompareResult ResultOf(string relation, string line) => relation switch
    {
        "=" => Compare.Types.CompareResult.Equal,
        "!=" => Compare.Types.CompareResult.NotEqual,
        ">" => Compare.Types.CompareResult.Greater,
        "<" => Compare.Types.CompareResult.Less,
        _ => throw Refuse($"malformed comparison: {line} (unknown relation {relation})"),
    };

    private static long NumberOf(string text, string line, Func<string, long>? parse = null) =>
        Refusals.Parse(text, parse ?? GoValue.ParseInt64, _ => $"invalid txn compare request: {line}", ExitCodes.InvalidInput);

    private static CommandFailedException Refuse(string cause) => new(ExitCodes.InvalidInput, cause);
}
