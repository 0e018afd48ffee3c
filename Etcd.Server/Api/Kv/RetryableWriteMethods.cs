using System.Buffers;
using System.Buffers.Binary;
using Etcd.Protocol.Oncepb;
using Etcd.Protocol.Wire;
using Etcd.Server.Api.Audit;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;

namespace Etcd.Server.Api.Kv;

/// <summary>Binds <see cref="RetryableWrites"/> on the requests' raw bytes, as <see cref="KvMethods"/> does for etcd's methods.</summary>
internal sealed class RetryableWriteMethods(ApiContext api, RetryableWrites service) : IServiceMethodProvider<RetryableWrites>
{
    private const string Service = "oncepb.KV";
    private const byte IdTag = (WriteRequest.IdFieldNumber << 3) | 2;
    private const byte SinceTag = (WriteRequest.SinceFieldNumber << 3) | 2;
    private const byte PositionTag = (WriteResponse.PositionFieldNumber << 3) | 2;
    private const byte IsLeaderTag = WriteResponse.IsLeaderFieldNumber << 3;
    private const byte IndexTag = LogPosition.IndexFieldNumber << 3;
    private const byte RevisionTag = LogPosition.RevisionFieldNumber << 3;

    private readonly GrpcMetrics _metrics = api.Metrics.Grpc;

    /// <inheritdoc/>
    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<RetryableWrites> context)
    {
        var position = new Method<PositionRequest, PositionResponse>(
            MethodType.Unary,
            Service,
            "Position",
            Marshallers.Create(MessageExtensions.ToByteArray, PositionRequest.Parser.WithDiscardUnknownFields(true).ParseFrom),
            Marshallers.Create(MessageExtensions.ToByteArray, PositionResponse.Parser.ParseFrom));
        context.AddUnaryMethod(position, [_metrics.Of(position)], (_, _, _) => Task.FromResult(service.Position()));
        Add(context, "Put", RaftCommandKind.Put);
        Add(context, "DeleteRange", RaftCommandKind.DeleteRange);
        Add(context, "Txn", RaftCommandKind.Txn);
    }

    // A write and its result have the field number of their command.
    private static byte TagOf(RaftCommandKind kind) => (byte)(((int)kind << 3) | 2);

    private static RetryableWrite ReadPosition(ProtoReader reader)
    {
        RetryableWrite write = default;
        for (uint tag = reader.ReadTag(); tag != 0; tag = reader.ReadTag())
        {
            if (tag == IndexTag)
                write = write with { Since = new LogIndex(reader.ReadVarint()) };
            else if (tag == RevisionTag)
                write = write with { SinceRevision = reader.ReadInt64() };
            else
                reader.Skip(tag);
        }

        return write;
    }

    private void Add(ServiceMethodProviderContext<RetryableWrites> context, string name, RaftCommandKind kind)
    {
        var requests = new Marshaller<RaftCommand>(
            static (_, _) => throw new NotSupportedException("a server does not write requests"), payload => Read(kind, payload));
        Marshaller<ApplyOutcome> responses = KvMethods.Responses<ApplyOutcome>((outcome, to) => Write(kind, outcome, to));

        // Counted as etcd's method, so that dashboards show all writes.
        MethodMetrics counted = _metrics.Of(new Method<RaftCommand, ApplyOutcome>(MethodType.Unary, KvMethods.Service, name, requests, responses));
        context.AddUnaryMethod(
            new Method<RaftCommand, ApplyOutcome>(MethodType.Unary, Service, name, requests, responses),
            [counted],
            api.Audit.Unary<RetryableWrites, RaftCommand, ApplyOutcome>((_, command, call) => service.WriteAsync(command, call)));
    }

    private RaftCommand Read(RaftCommandKind kind, DeserializationContext payload)
    {
        _metrics.ReceivedBytes.Add(payload.PayloadLength);
        ReadOnlySequence<byte> bytes = payload.PayloadAsReadOnlySequence();
        if (bytes.IsSingleSegment)
            return Read(kind, bytes.FirstSpan);

        byte[] joined = PooledBuffers.Rent(payload.PayloadLength);
        bytes.CopyTo(joined);
        RaftCommand command = Read(kind, joined.AsSpan(0, payload.PayloadLength));
        PooledBuffers.Return(joined);
        return command;
    }

    /// <returns>A command without <see cref="RaftCommand.Retryable"/> if the message is malformed or incomplete.</returns>
    private RaftCommand Read(RaftCommandKind kind, ReadOnlySpan<byte> message)
    {
        ReadOnlySpan<byte> id = default;
        RetryableWrite? since = null;
        RaftCommand? command = null;
        try
        {
            var reader = new ProtoReader(message);
            for (uint tag = reader.ReadTag(); tag != 0; tag = reader.ReadTag())
            {
                if (tag == IdTag)
                    id = reader.ReadBytes();
                else if (tag == SinceTag)
                    since = ReadPosition(reader.ReadMessage());
                else if (tag == TagOf(kind))
                    command = RaftCommand.Create(kind, reader.ReadBytes(), api.Auth.UserNameBytes + RetryableWrite.FieldBytes);
                else
                    reader.Skip(tag);
            }
        }
        catch (ProtoFormatException)
        {
            command = null;
        }

        if (command is not null && id.Length == RetryableWrite.IdBytes && since is { } write)
            command.Retryable = write with { Id = BinaryPrimitives.ReadUInt128LittleEndian(id) };

        return command ?? RaftCommand.Create(kind, ReadOnlySpan<byte>.Empty);
    }

    private void Write(RaftCommandKind kind, ApplyOutcome outcome, SerializationContext to)
    {
        (ulong index, long revision) = service.CurrentPosition;
        int position = BufferedProtoWriter.VarintFieldSize(index) + BufferedProtoWriter.VarintFieldSize((ulong)revision);
        Span<byte> header = stackalloc byte[ResponseHeader.BytesMax];
        int headerLength = ResponseHeader.Write(header, api.Status, outcome.Revision);
        ulong isLeader = api.Status.Leader == api.Status.MemberId ? 1UL : 0;
        int length = BufferedProtoWriter.FieldSize(position) + BufferedProtoWriter.VarintFieldSize(isLeader) + BufferedProtoWriter.FieldSize(headerLength + outcome.Body.Length);
        _metrics.SentBytes.Add(length);
        to.SetPayloadLength(length);

        var fields = new BufferedProtoWriter(to.GetBufferWriter());
        fields.Length(PositionTag, position);
        fields.VarintUnlessZero(IndexTag, index);
        fields.VarintUnlessZero(RevisionTag, (ulong)revision);
        fields.VarintUnlessZero(IsLeaderTag, isLeader);
        fields.Length(TagOf(kind), headerLength + outcome.Body.Length);
        fields.Raw(header[..headerLength]);
        fields.Raw(outcome.Body.Span);
        fields.Flush();
        to.Complete();
    }
}
