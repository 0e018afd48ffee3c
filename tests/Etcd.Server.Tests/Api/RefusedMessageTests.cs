using System.Buffers;
using System.IO.Pipelines;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Tests.Api;

/// <summary>
/// Kestrel lets a client send more for each byte that was examined. If bytes are left as not examined afterwards, Kestrel takes that back without telling
/// the client, and ends the connection when the client sends them (FLOW_CONTROL_ERROR).
/// </summary>
public sealed class RefusedMessageTests
{
    private const int Sent = 100_000;

    [Fact]
    public async Task Examined_bytes_of_an_oversized_message_stay_examined()
    {
        var body = new ExaminedBody();
        var http = new DefaultHttpContext();
        http.Features.Set<IRequestBodyPipeFeature>(body);
        ReadResult read = await body.ReadAsync(TestContext.Current.CancellationToken);
        body.AdvanceTo(read.Buffer.Start, read.Buffer.End);

        IHeaderDictionary trailers = new HeaderDictionary();
        RefusedMessage.Explain(http, trailers, bytesMax: 1000);

        Assert.Contains("message larger than max", trailers.GrpcMessage.ToString(), StringComparison.Ordinal);
        Assert.Equal(Sent, body.Examined);
    }

    [Fact]
    public async Task Bytes_received_without_available_memory_count_as_examined()
    {
        var body = new ExaminedBody();
        var http = new DefaultHttpContext();
        http.Features.Set<IRequestBodyPipeFeature>(body);
        var counted = new RequestBody(http.Request, Reservation.Within(Sent), Grpc.Core.MethodType.Unary, int.MaxValue, static _ => false);

        await Assert.ThrowsAsync<Etcd.Protocol.Errors.EtcdErrorException>(async () => await counted.ReadAsync(TestContext.Current.CancellationToken));

        Assert.Equal(Sent, body.Examined);
    }

    /// <summary>A body that has not ended, with the beginning of a message of 2 GiB.</summary>
    private sealed class ExaminedBody : PipeReader, IRequestBodyPipeFeature
    {
        private readonly Pipe _pipe = new(new PipeOptions(pauseWriterThreshold: 0));
        private ReadOnlySequence<byte> _read;

        public ExaminedBody()
        {
            _pipe.Writer.Write<byte>([0, 0x7f, 0xff, 0xff, 0xff, .. new byte[Sent - 5]]);
            _ = _pipe.Writer.FlushAsync().AsTask();
        }

        public PipeReader Reader => this;

        public long Examined { get; private set; }

        public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
            Seen(await _pipe.Reader.ReadAsync(cancellationToken));

        public override bool TryRead(out ReadResult result)
        {
            bool isRead = _pipe.Reader.TryRead(out result);
            Seen(result);
            return isRead;
        }

        public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            Examined = _read.Slice(_read.Start, examined).Length;
            _pipe.Reader.AdvanceTo(consumed, examined);
        }

        public override void CancelPendingRead() => _pipe.Reader.CancelPendingRead();

        public override void Complete(Exception? exception = null) => _pipe.Reader.Complete(exception);

        private ReadResult Seen(ReadResult result)
        {
            _read = result.Buffer;
            return result;
        }
    }
}
