using System.Text;
using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Leases;

/// <summary><c>lease timetolive ID</c>: shows how long a lease still lasts, and its keys.</summary>
internal sealed class LeaseTimeToLiveCommand : ClientCommand
{
    private readonly Flag<bool> _keys = Flag.Switch("keys", "also list the attached keys");

    public LeaseTimeToLiveCommand()
        : base("timetolive <leaseID> [options]", "Shows the remaining TTL of a lease") => Add(_keys);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        bool withKeys = call.Get(_keys);
        long lease = LeaseCommands.LeaseOf(call, "lease timetolive command needs lease ID as argument");
        await using var server = ServerConnection.Open(call);
        try
        {
            var request = new LeaseTimeToLiveRequest { ID = lease, Keys = withKeys };
            server.Print(Answer(await server.Leases.LeaseTimeToLiveAsync(request, cancellationToken: cancellation), withKeys, server.Style));
        }
        catch (EtcdException e)
        {
            throw ErrorMessages.Of(e, ExitCodes.BadConnection);
        }
    }

    private static CommandOutput Answer(LeaseTimeToLiveResponse response, bool withKeys, OutputOptions style) => new()
    {
        Simple = o => Simple(o, response, withKeys),
        Fields = o =>
        {
            HeaderOutput.Fields(o, response.Header, style.IsHex);
            LeaseOutput.Field(o, response.ID, style);
            o.WriteLine($"\"TTL\" : {GoText.Number(response.TTL)}");
            o.WriteLine($"\"GrantedTTL\" : {GoText.Number(response.GrantedTTL)}");
            foreach (Google.Protobuf.ByteString key in response.Keys)
                o.WriteLine($"\"Key\" : {GoText.Quote(key.Span)}");
        },
        Json = json => json.Object(null, () =>
        {
            HeaderOutput.Members(json, response.Header);
            json.Number("id", response.ID, always: true);
            json.Number("ttl", response.TTL, always: true);
            json.Number("granted-ttl", response.GrantedTTL, always: true);
            if (response.Keys.Count == 0)
                json.Null("keys");
            else
                json.ByteStrings("keys", response.Keys.Select(k => k.Memory));
        }),
        Protobuf = o => HeaderOutput.Protobuf(o, response.Header),
    };

    private static void Simple(ByteOutput output, LeaseTimeToLiveResponse response, bool withKeys)
    {
        string lease = GoText.Hex16(response.ID);
        if (response is { GrantedTTL: 0, TTL: -1 })
        {
            output.WriteLine($"lease {lease} already expired");
            return;
        }

        var text = new StringBuilder($"lease {lease} granted with TTL({GoText.Number(response.GrantedTTL)}s), remaining({GoText.Number(response.TTL)}s)");
        if (withKeys)
            text.Append(", attached keys([").AppendJoin(' ', response.Keys.Select(k => RawText.Decode(k.Span))).Append("])");

        output.WriteLine(text.ToString());
    }
}
