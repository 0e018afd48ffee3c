using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>
/// Logs connections whose TLS handshake failed, and those rejected after it. Kestrel ends a failed handshake without an exception, so there are two
/// middlewares, outside and inside TLS: a connection that reaches only the outer one was rejected.
/// </summary>
internal static class TlsRejections
{
    private const string NoTls = "tls: client sent a TLS handshake to a port without TLS";

    /// <summary>The middleware outside TLS.</summary>
    public static Func<ConnectionDelegate, ConnectionDelegate> Logged(IServiceProvider services)
    {
        Action<ConnectionContext, string> log = Log(services);
        return next => async connection =>
        {
            var tlsHandshakeResult = new TlsHandshakeResult();
            connection.Features.Set(tlsHandshakeResult);
            TlsHandshakeResult.Current = tlsHandshakeResult;
            await next(connection);
            if (!tlsHandshakeResult.IsPassed)
                log(connection, tlsHandshakeResult.Reason);
        };
    }

    /// <summary>The middleware inside TLS.</summary>
    /// <param name="tls">Decides which clients to admit.</param>
    public static Func<ConnectionDelegate, ConnectionDelegate> Admitted(TlsPort tls) => next => async connection =>
    {
        TlsHandshakeResult tlsHandshakeResult = connection.Features.GetRequiredFeature<TlsHandshakeResult>();
        if (tls.Admit is { } admit
            && connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is { } certificate
            && await admit(certificate, connection.RemoteEndPoint, connection.ConnectionClosed) is { } reason)
        {
            tlsHandshakeResult.Refusal = reason;
            connection.Abort();
            return;
        }

        tlsHandshakeResult.IsPassed = true;
        // Requests must not inherit the handshake through the async context.
        TlsHandshakeResult.Current = null;
        await next(connection);
    };

    /// <summary>
    /// Middleware for a port without TLS that logs clients which expect TLS. They cannot read the HTTP response that reports the mistake.
    /// </summary>
    public static Func<ConnectionDelegate, ConnectionDelegate> LoggedWithoutTls(IServiceProvider services)
    {
        Action<ConnectionContext, string> log = Log(services);
        return next => connection =>
        {
            // The bytes are available: the listener has already read them to detect the protocol.
            if (connection.Transport.Input.TryRead(out ReadResult first))
            {
                bool isTls = !first.Buffer.IsEmpty && ProtocolDetector.Classify(first.Buffer) == WireProtocol.Tls;
                connection.Transport.Input.AdvanceTo(first.Buffer.Start);
                if (isTls)
                    log(connection, NoTls);
            }

            return next(connection);
        };
    }

    private static Action<ConnectionContext, string> Log(IServiceProvider services)
    {
        ILogger logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(TlsRejections).FullName!);
        Action<ILogger, string, string, string> log =
            services.GetRequiredService<IOptions<EtcdListenerOptions>>().Value.IsForPeers ? ListenerLogMessages.PeerRejected : ListenerLogMessages.Rejected;
        return (connection, reason) => log(
            logger, connection.RemoteEndPoint?.ToString() ?? "", connection.Features.Get<ITlsHandshakeFeature>()?.HostName ?? "", reason);
    }
}
