using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Google.Protobuf;

namespace Etcd.Ctl.Concurrency;

/// <summary>
/// <c>elect NAME PROPOSAL</c>: campaigns in an election, and leads until interrupted. <c>elect -l NAME</c> shows the leader.
/// </summary>
internal sealed class ElectCommand : ClientCommand
{
    private static readonly TimeSpan SessionTime = TimeSpan.FromSeconds(60);

    private readonly Flag<bool> _listen = Flag.Switch("listen", "observe the election without campaigning", 'l');

    public ElectCommand()
        : base("elect <election-name> [proposal]", "Campaigns in an election, or observes it", CommandGroups.Concurrency) => Add(_listen);

    public override bool IsInterruptibleInBackground => true;

    public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments.Take(1);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        if (call.Arguments.Count is not (1 or 2))
            throw Refusals.BadArguments("elect takes one election name argument and an optional proposal argument");

        bool listens = call.Get(_listen);
        if (call.Arguments.Count == 1 && !listens)
            throw Refusals.BadArguments("no proposal argument but -l not set");

        if (call.Arguments.Count == 2 && listens)
            throw Refusals.BadArguments("proposal given but -l is set");

        await using var server = ServerConnection.Open(call);
        using var interruptHandler = new InterruptHandler(cancellation);
        EtcdKey name = RawText.Encode(call.Arguments[0]);
        if (listens)
            await ObserveAsync(server, name, interruptHandler.Token);
        else
            await CampaignAsync(server, name, RawText.Encode(call.Arguments[1]), interruptHandler.Token);
    }

    private static async Task CampaignAsync(ServerConnection server, EtcdKey name, EtcdValue proposal, CancellationToken interrupted)
    {
        await using EtcdSession session = await server.WaitAsync(server.Client.Leases.CreateSessionAsync(SessionTime, interrupted));
        await using EtcdLeadership leadership = await server.WaitAsync(new EtcdElection(session, name).CampaignAsync(proposal, interrupted));
        RangeResponse key = await server.Keys.RangeAsync(SessionKeys.RequestOf(leadership.Key), cancellationToken: interrupted);
        if (!SessionKeys.IsHeld(key, session, leadership.FencingRevision))
            throw new CommandFailedException(ExitCodes.Error, "elect: leadership lost on init");

        server.Print(RangeOutput.Answer(key, server.Style));
        if (await SessionKeys.WaitAsync(leadership.LostToken, interrupted))
            throw new CommandFailedException(ExitCodes.Error, "elect: " + await SessionKeys.CauseOfLossAsync(session));
    }

    private static async Task ObserveAsync(ServerConnection server, EtcdKey name, CancellationToken interrupted)
    {
        try
        {
            // This read's header is printed in place of the headers of the later leader updates.
            ResponseHeader header = (await server.Keys.RangeAsync(SessionKeys.RequestOf(name), cancellationToken: interrupted)).Header;
            await foreach (EtcdKeyValue leader in EtcdElection.ObserveAsync(server.Client, name, interrupted))
                server.Print(RangeOutput.Answer(ResponseOf(leader, header), server.Style));
        }
        catch (OperationCanceledException) when (interrupted.IsCancellationRequested)
        {
            // An interruption is the normal way to end.
        }
    }

    private static RangeResponse ResponseOf(EtcdKeyValue leader, ResponseHeader header)
    {
        header.Revision = leader.ModRevision;
        return new RangeResponse
        {
            Header = header,
            Kvs =
            {
                new KeyValue
                {
                    Key = ByteString.CopyFrom(leader.Key.Span),
                    Value = ByteString.CopyFrom(leader.Value.Span),
                    CreateRevision = leader.CreateRevision,
                    ModRevision = leader.ModRevision,
                    Version = leader.Version,
                    Lease = leader.Lease.Value,
                },
            },
        };
    }
}
