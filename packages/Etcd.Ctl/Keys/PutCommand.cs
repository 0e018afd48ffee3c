using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Ctl.Keys;

/// <summary><c>put KEY VALUE</c>: writes a key. The value may come from stdin, as it is.</summary>
internal sealed class PutCommand : ClientCommand
{
    private const string ArgumentsMissing = "put command needs 1 argument and input from stdin or 2 arguments";

    private readonly Flag<string> _lease = Flag.Text("lease", "hexadecimal ID of the lease to attach to the key", "0");
    private readonly Flag<bool> _prevKv = Flag.Switch("prev-kv", "also show the previous key-value pair");
    private readonly Flag<bool> _ignoreValue = Flag.Switch("ignore-value", "keep the key's current value");
    private readonly Flag<bool> _ignoreLease = Flag.Switch("ignore-lease", "keep the key's current lease");

    public PutCommand()
        : base("put [options] <key> <value> (<value> can also be given from stdin)", "Writes a key", CommandGroups.Keys)
    {
        Add(_lease, _prevKv, _ignoreValue, _ignoreLease);
    }

    public override string Details => """
        Writes a key.

        A value that begins with '-' would be parsed as a flag. Put '--' before it:

          etcdctl put <key> -- <value>

        Without a value, put reads it from stdin:

          etcdctl put <key> < file
        """;

    /// <summary>Makes the request that the arguments ask for.</summary>
    public PutRequest RequestOf(Invocation call)
    {
        if (call.Arguments.Count == 0)
            throw Refusals.BadArguments(ArgumentsMissing);

        bool keepsValue = call.Get(_ignoreValue);
        if (keepsValue && call.Arguments.Count > 1)
            throw Refusals.BadArguments("put command needs only 1 argument when 'ignore-value' is set");

        return new PutRequest
        {
            Key = KeyRange.BytesOf(call.Arguments[0]),
            Value = keepsValue ? ByteString.Empty : call.Arguments.Count > 1 ? KeyRange.BytesOf(call.Arguments[1]) : ReadValue(call.Terminal),
            Lease = Refusals.Parse(call.Get(_lease), GoValue.ParseHex, reason => $"bad lease ID ({reason}), expecting ID in Hex"),
            PrevKv = call.Get(_prevKv),
            IgnoreValue = keepsValue,
            IgnoreLease = call.Get(_ignoreLease),
        };
    }

    public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments.Take(1);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        PutRequest request = RequestOf(call);
        await using var server = ServerConnection.Open(call);
        server.Print(PutOutput.Answer(await server.Keys.PutAsync(request, cancellationToken: cancellation), server.Style));
    }

    private static ByteString ReadValue(Terminal terminal)
    {
        var value = ByteString.CopyFrom(terminal.Input.ReadToEnd());
        return value.Length > 0 ? value : throw Refusals.BadArguments(ArgumentsMissing);
    }
}
