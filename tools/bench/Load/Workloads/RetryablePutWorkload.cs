using Etcd.Bench.Compare;
using Etcd.Protocol.Oncepb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Bench.Load;

/// <summary>oncepb.KV/Put as Etcd.Client sends it: with a new id, and the position from the latest response.</summary>
internal sealed class RetryablePutWorkload(LoadOptions options, LogPosition position) : Workload(options)
{
    // After gRPC's prefix, and the tag and length of the first field.
    private const int IdOffset = 7;
    private const int IdBytes = 16;

    public override IReadOnlyList<string> Paths => ["/oncepb.KV/Put"];

    public override bool ReadsAnswers => true;

    /// <summary>Asks the server for its position. Returns null where the SDK would fall back to plain puts.</summary>
    public static Workload? CreateIfSupported(LoadOptions options)
    {
        using var channel = GrpcChannel.ForAddress($"http://{options.Host}:{options.Ports[0]}");
        try
        {
            PositionResponse response = new KV.KVClient(channel).Position(new PositionRequest(), deadline: DateTime.UtcNow.AddSeconds(10));
            return response.Unsupported ? null : new RetryablePutWorkload(options, response.Position);
        }
        catch (RpcException e)
        {
            return e.StatusCode == StatusCode.Unimplemented ? null : throw new LoadFailedException($"no log position: {e.Status.Detail}");
        }
    }

    public override RequestMessage[] CreateMessages()
    {
        var request = new WriteRequest
        {
            Id = ByteString.CopyFrom(new byte[IdBytes]),
            Since = new() { Index = unchecked((ulong)RequestMessage.NumberPlaceholder), Revision = RequestMessage.NumberPlaceholder },
            Put = new() { Key = Key, Value = Value() },
        };
        return [new(request, Options.KeyBytes, HeaderBytesMin)];
    }

    public override void Begin(ClientCall call, long sequence)
    {
        base.Begin(call, sequence);
        RequestMessage message = call.Messages[0];
        // Not seeded: the server would answer an id of an earlier turn without writing.
        Random.Shared.NextBytes(message.Bytes.AsSpan(IdOffset, IdBytes));
        message.SetNumber((long)position.Index, 0);
        message.SetNumber(position.Revision, 1);
    }

    public override bool Continue(ClientCall call)
    {
        var fields = new ProtoFields(call.AnswerMessage);
        while (fields.Next())
        {
            if (fields.Number == WriteResponse.PositionFieldNumber)
                position.MergeFrom(fields.Bytes);
        }

        return false;
    }
}
