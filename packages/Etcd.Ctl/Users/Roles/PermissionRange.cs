using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Users.Roles;

/// <summary>The flags and arguments that say which keys a permission is for.</summary>
internal sealed class PermissionRange
{
    private readonly Flag<bool> _prefix = Flag.Switch("prefix", "all keys that begin with <key>");
    private readonly Flag<bool> _fromKey = Flag.Switch("from-key", "<key> and all keys after it");

    /// <summary>Adds the flags to a command.</summary>
    public PermissionRange(ConsoleCommand command)
    {
        command.Add(_prefix, _fromKey);
    }

    /// <summary>Reads the arguments <c>KEY [ENDKEY]</c>.</summary>
    /// <exception cref="CommandFailedException">They and the flags contradict each other.</exception>
    public KeyRange Read(Invocation call, IEnumerable<string> arguments)
    {
        (bool isPrefix, bool isFromKey) = (call.Get(_prefix), call.Get(_fromKey));
        string[] keys = [.. arguments.Take(2)];
        if (isPrefix && isFromKey)
            throw Refusals.BadArguments("--from-key and --prefix flags are mutually exclusive");

        // No key is empty, so an empty key stands for the smallest possible one. etcdctl then requires no end key.
        if (keys[0].Length == 0)
            return isPrefix || isFromKey ? KeyRange.From("") : KeyRange.One("\0");

        if (keys.Length == 1)
            return isPrefix ? KeyRange.Prefix(keys[0]) : isFromKey ? KeyRange.From(keys[0]) : KeyRange.One(keys[0]);

        return isPrefix || isFromKey
            ? throw Refusals.BadArguments($"unexpected endkey argument with {(isPrefix ? "--prefix" : "--from-key")} flag")
            : KeyRange.Between(keys[0], keys[1]);
    }
}
