using System.Diagnostics;
using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;

namespace Etcd.Ctl.Leases;

/// <summary><c>lease keep-alive ID</c>: renews a lease until it is interrupted, or the lease ends.</summary>
internal sealed class LeaseKeepAliveCommand : ClientCommand
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    // No timer waits longer than 49 days.
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(1);

    private readonly Flag<bool> _once = Flag.Switch("once", "renew the lease once and exit");

    public LeaseKeepAliveCommand()
        : base("keep-alive [options] <leaseID>", "Renews a lease until interrupted") => Add(_once);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        long lease = LeaseCommands.LeaseOf(call, "lease keep-alive command needs lease ID as argument");
        await using var server = ServerConnection.Open(call);
        try
        {
            if (call.Get(_once))
                await server.FailOverAsync(() => RenewOnceAsync(server, lease, cancellation));
            else
                await KeepAsync(server, lease, cancellation);
        }
        catch (EtcdException e)
        {
            throw ErrorMessages.Of(e, ExitCodes.BadConnection);
        }

        if (!call.Get(_once) && server.Style.Format == "simple")
            call.Terminal.Output.WriteLine($"lease {GoText.Hex16(lease)} expired or revoked.");
    }

    private static async Task RenewOnceAsync(ServerConnection server, long lease, CancellationToken cancellation)
    {
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> stream = server.Leases.LeaseKeepAlive(cancellationToken: cancellation);
        LeaseKeepAliveResponse? response = await RenewAsync(stream, lease, cancellation);
        server.Print(response is { TTL: > 0 }
            ? LeaseOutput.Renewal(response, server.Style)
            : throw new CommandFailedException(ExitCodes.BadConnection, response is null ? "EOF" : EtcdErrors.LeaseNotFound.Text));
    }

    /// <summary>
    /// Renews the lease after each third of its TTL. Reconnects after a lost connection for as long as the lease may still exist.
    /// </summary>
    private static async Task KeepAsync(ServerConnection server, long lease, CancellationToken cancellation)
    {
        var left = TimeSpan.FromSeconds(5);
        long renewed = Stopwatch.GetTimestamp();
        bool isGone = false;
        while (true)
        {
            try
            {
                await server.FailOverAsync(RenewOnOneStreamAsync);
                if (isGone)
                    return;
            }
            catch (EtcdException e) when ((e.IsTransient || server.CanSignInAfter(e.Message)) && Stopwatch.GetElapsedTime(renewed) < left)
            {
                // Another connection may work.
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // The member is silent, and the next stream goes to another.
                continue;
            }

            await Task.Delay(Pause, cancellation);
        }

        TimeSpan Interval() => left / 3 < LongestWait ? left / 3 : LongestWait;

        async Task RenewOnOneStreamAsync()
        {
            using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> stream =
                server.Leases.LeaseKeepAlive(cancellationToken: silence.Token);
            while (true)
            {
                if (server.Settings.Endpoints.Count > 1 && Stopwatch.GetElapsedTime(renewed) < left)
                    silence.CancelAfter(Interval());

                LeaseKeepAliveResponse? response = await RenewAsync(stream, lease, silence.Token);
                silence.CancelAfter(Timeout.InfiniteTimeSpan);
                isGone = response is { TTL: <= 0 };
                if (response is null || isGone)
                    return;

                (left, renewed) = (TimeSpan.FromSeconds(response.TTL), Stopwatch.GetTimestamp());
                server.Print(LeaseOutput.Renewal(response, server.Style));
                await Task.Delay(Interval(), cancellation);
            }
        }
    }

    /// <summary>Renews the lease; null if the member has ended the stream.</summary>
    private static async Task<LeaseKeepAliveResponse?> RenewAsync(
        AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> stream, long lease, CancellationToken cancellation)
    {
        await stream.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = lease }, cancellation);
        return await stream.ResponseStream.MoveNext(cancellation) ? stream.ResponseStream.Current : null;
    }
}
