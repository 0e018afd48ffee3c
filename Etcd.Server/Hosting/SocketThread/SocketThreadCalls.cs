using System.IO.Pipelines;
using System.Net.Sockets;
using Etcd.Server.Api.Calls;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting.SocketThread;

/// <summary>
/// Under light load, lets the thread that polls the sockets serve <see cref="ShortCalls"/> from the first byte to the last, on a
/// <see cref="Trampoline"/>. Kestrel would hand each call to the thread pool six times. A connection is switched over at its first
/// short call, so TLS handshakes and HTTP/1.1 stay on the pool. On an untested major version of .NET, or if Kestrel lacks one of the
/// private settings, all calls stay on the pool, and that is logged.
/// </summary>
/// <param name="load">The load of the socket thread.</param>
/// <param name="hasPeers">Whether the cluster has other members now.</param>
/// <param name="logger">The logger.</param>
/// <param name="isEnabled">False to leave Kestrel's private settings untouched (--socket-thread-calls).</param>
/// <param name="runtime">The version of .NET; null for the running one.</param>
internal sealed class SocketThreadCalls(
    SocketThreadLoad load, Func<bool> hasPeers, ILogger logger, bool isEnabled = true, Version? runtime = null)
{
    // Windows completes socket operations on the pool.
    private volatile bool _isOff = !isEnabled || OperatingSystem.IsWindows() || !CheckRuntime(runtime ?? Environment.Version, logger);

    /// <summary>Prepares the sockets of a listener, before it accepts any.</summary>
    public void Prepare(SocketConnectionContextFactory connections) => Try(() => KestrelInternals.ReplacePipes(
        connections,
        input => With(input, new ReceiveScheduler(input.ReaderScheduler, load)),
        output => With(output, new StepScheduler(output.ReaderScheduler))));

    /// <summary>Prepares the HTTP/2 connections of an endpoint. Call it last, inside of TLS.</summary>
    public void Prepare(ListenOptions listen) => listen.Use(next => connection =>
    {
        bool isHttp2 = listen.Protocols == HttpProtocols.Http2
            || (connection.Features.Get<ITlsApplicationProtocolFeature>() is { } tls && tls.ApplicationProtocol.Span.SequenceEqual("h2"u8));
        return !_isOff && isHttp2 && connection.Features.Get<IConnectionSocketFeature>() is { } socket
            ? ServeAsync(next, connection, socket.Socket)
            : next(connection);
    });

    /// <summary>Prepares the server, and adds the middleware. Call it before adding any middleware that may take long.</summary>
    public void Prepare(IApplicationBuilder app)
    {
        Try(() => KestrelInternals.SetScheduler(app.ApplicationServices.GetRequiredService<IServer>(), new StepScheduler(PipeScheduler.ThreadPool)));
        app.Use(next => http => http.Feature<Switch>() is { } connection ? Begin(next, http, connection) : next(http));
    }

    private static bool CheckRuntime(Version runtime, ILogger logger)
    {
        if (runtime.Major == KestrelInternals.TestedMajorVersion)
            return true;

        ListenerLogMessages.CallsStayOnPool(logger, $"running on .NET {runtime}, but tested with .NET {KestrelInternals.TestedMajorVersion}");
        return false;
    }

    private static PipeOptions With(PipeOptions pipe, PipeScheduler reader) => new(
        pipe.Pool, reader, pipe.WriterScheduler, pipe.PauseWriterThreshold, pipe.ResumeWriterThreshold, pipe.MinimumSegmentSize, pipe.UseSynchronizationContext);

    private Task ServeAsync(ConnectionDelegate next, ConnectionContext connection, Socket socket)
    {
        connection.Features.Set(new Switch(socket, load));
        return new WrappedTransport(connection.Transport.Input, FrameWriterContext.Around(connection.Transport.Output)).ServeAsync(next, connection);
    }

    /// <summary>
    /// Leaves the stack of the loop that reads the frames. That loop then reads the request body, so the call need not wait for it.
    /// </summary>
    private static async Task YieldAsync(RequestDelegate next, HttpContext http, bool stays)
    {
        await Trampoline.YieldAsync(stays);
        await next(http);
    }

    private Task Begin(RequestDelegate next, HttpContext http, Switch connection)
    {
        bool isLight = load.IsLightAt(load.Now);
        bool wasOn = connection.IsOn;
        if (wasOn != isLight && (wasOn || ShortCalls.Has(http.Request)))
            Turn(connection, http, isLight);

        bool isStep = Trampoline.IsRunning;
        if (isStep)
            load.CountCall(hasPeers());

        return wasOn || isStep ? YieldAsync(next, http, stays: isStep && ShortCalls.Has(http.Request)) : next(http);
    }

    private void Turn(Switch connection, HttpContext http, bool on) => Try(() => connection.Turn(http, on));

    private void Try(Action change)
    {
        try
        {
            if (!_isOff)
                change();
        }
        catch (Exception e) when (KestrelInternals.IsMissing(e))
        {
            _isOff = true;
            ListenerLogMessages.CallsStayOnPool(logger, e.Message);
        }
    }

    /// <summary>Whether a connection is served by the socket thread. Thread-safe.</summary>
    private sealed class Switch(Socket socket, SocketThreadLoad load)
    {
        private readonly Lock _gate = new();
        private object? _kestrel;
        private volatile bool _isOn;

        /// <summary>Whether a request that begins now may be on the stack of the loop that reads the frames.</summary>
        public bool IsOn => _isOn;

        public void Turn(HttpContext http, bool on)
        {
            lock (_gate)
            {
                if (on && _kestrel is not null)
                    load.CountReturn();

                _kestrel ??= KestrelInternals.ConnectionOf(http.Features.GetRequiredFeature<IHttp2StreamIdFeature>());
                _isOn |= on;
                Volatile.Write(ref KestrelInternals.BeginsRequests(_kestrel), on);
                KestrelInternals.SetReceivesOnSocketThread(socket, on);
                _isOn = on;
            }
        }
    }
}
