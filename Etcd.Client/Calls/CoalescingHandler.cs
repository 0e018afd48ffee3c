using System.IO.Pipelines;
using System.Net;

namespace Etcd.Client;

/// <summary>
/// Sends all messages of a request stream that are written during one flush together. gRPC's client flushes every message, even with a
/// buffer hint, which costs each a system call here and another at the server. A completed write may therefore not have been sent yet.
/// </summary>
internal sealed class CoalescingHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (request.Content is { } content)
            request.Content = new CoalescingContent(content);
        return base.SendAsync(request, cancellationToken);
    }

    private sealed class CoalescingContent(HttpContent content) : DelegatingContent(content)
    {
        private static readonly PipeOptions Options = new(useSynchronizationContext: false);

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            // The headers go first, so that the server can refuse the call before it has a message.
            await stream.FlushAsync().ConfigureAwait(false);
            var pipe = new Pipe(Options);
            Task sending = SendAsync(pipe.Reader, stream);
            try
            {
                await base.SerializeToStreamAsync(pipe.Writer.AsStream(leaveOpen: true), context).ConfigureAwait(false);
            }
            finally
            {
                await pipe.Writer.CompleteAsync().ConfigureAwait(false);
                await sending.ConfigureAwait(false);
            }
        }

        // A failure goes to the next write. If the content failed instead, the handler would discard the server's status.
        private static async Task SendAsync(PipeReader messages, Stream stream)
        {
            try
            {
                ReadResult read;
                do
                {
                    read = await messages.ReadAsync().ConfigureAwait(false);
                    foreach (ReadOnlyMemory<byte> segment in read.Buffer)
                        await stream.WriteAsync(segment).ConfigureAwait(false);
                    messages.AdvanceTo(read.Buffer.End);
                    await stream.FlushAsync().ConfigureAwait(false);
                }
                while (!read.IsCompleted);

                await messages.CompleteAsync().ConfigureAwait(false);
            }
            catch (Exception e)
            {
                await messages.CompleteAsync(e).ConfigureAwait(false);
            }
        }
    }
}
