using System.Net;

namespace Etcd.Client;

/// <summary>
/// Sends calls with a request stream only once. The HTTP handler resends requests that a departing server returns (GOAWAY), but of a stream it can
/// resend only the beginning, and the call would then hang. So the call fails instead, and its owner opens a new one.
/// </summary>
internal sealed class NoResendHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (request.Content is { } content)
            request.Content = new NoResendContent(content);
        return base.SendAsync(request, cancellationToken);
    }

    private sealed class NoResendContent(HttpContent content) : DelegatingContent(content)
    {
        private bool _sent;

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            if (_sent)
                throw new IOException("The server has refused the stream.");
            _sent = true;
            return base.SerializeToStreamAsync(stream, context);
        }
    }
}
