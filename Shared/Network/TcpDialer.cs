using System.Net;
using System.Net.Sockets;

namespace Etcd.Server.Primitives;

/// <summary>
/// Connects to whichever address of a host answers first (Happy Eyeballs, RFC 8305). .NET tries addresses in turn, so one that is slow to fail
/// uses up the connect timeout. The SDK compiles this file too.
/// </summary>
internal static class TcpDialer
{
    // RFC 8305, section 5.
    private static readonly TimeSpan AttemptDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>Connects a new socket to one address.</summary>
    public delegate ValueTask Connect(Socket socket, EndPoint target, CancellationToken cancellation);

    /// <summary>A <see cref="SocketsHttpHandler.ConnectCallback"/>.</summary>
    public static ValueTask<Stream> OpenAsync(SocketsHttpConnectionContext context, CancellationToken cancellation) =>
        OpenAsync(context.DnsEndPoint, null, cancellation);

    /// <param name="host">The host and port.</param>
    /// <param name="onStale">Called if DNS fails, and the host's last known addresses are used.</param>
    /// <param name="cancellation">Ends the attempt.</param>
    public static async ValueTask<Stream> OpenAsync(DnsEndPoint host, Action<string>? onStale, CancellationToken cancellation)
    {
        IPAddress[] addresses = await HostNames.ResolveAsync(host.Host, onStale, cancellation).ConfigureAwait(false);
        Socket socket = await DialAsync(
            Targets(addresses, host.Port), static (s, target, stop) => s.ConnectAsync(target, stop), TimeProvider.System, cancellation)
            .ConfigureAwait(false);
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>
    /// Orders a resolver's addresses so that the families alternate. 127.0.0.1 goes first: for <c>localhost</c>, etcd listens only there.
    /// </summary>
    public static IPEndPoint[] Targets(IEnumerable<IPAddress> addresses, int port)
    {
        // Only reference types: .NET has no precompiled LINQ for others, and this runs during an application's startup.
        List<IPAddress> all = [.. addresses.Select(Dialable).Distinct()];
        if (all.Remove(IPAddress.Loopback))
            all.Insert(0, IPAddress.Loopback);
        IEnumerable<IPAddress> firstFamily = all.Where(address => address.AddressFamily == all[0].AddressFamily);
        IEnumerable<IPAddress> pairs = firstFamily.Zip(all.Except(firstFamily), static (a, b) => new[] { a, b }).SelectMany(static pair => pair);
        return [.. pairs.Union(all).Select(address => new IPEndPoint(address, port))];
    }

    /// <summary>Starts the next attempt when one fails or takes long. If all fail, throws the first target's exception, as Go does.</summary>
    public static async Task<Socket> DialAsync(IPEndPoint[] targets, Connect connect, TimeProvider clock, CancellationToken cancellation)
    {
        if (targets.Length == 0)
            throw new SocketException((int)SocketError.HostNotFound);

        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        List<Task<Socket>> attempts = [];
        List<Task> pending = [];
        try
        {
            while (attempts.Count < targets.Length || pending.Count > 0)
            {
                if (attempts.Count < targets.Length)
                {
                    attempts.Add(AttemptAsync(targets[attempts.Count], connect, race.Token));
                    pending.Add(attempts[^1]);
                }

                Task[] awaited = attempts.Count < targets.Length ? [.. pending, Task.Delay(AttemptDelay, clock, race.Token)] : [.. pending];
                Task ended = await Task.WhenAny(awaited).ConfigureAwait(false);
                cancellation.ThrowIfCancellationRequested();
                if (ended is Task<Socket> { IsCompletedSuccessfully: true } winner)
                {
                    attempts.Remove(winner);
                    return await winner.ConfigureAwait(false);
                }

                pending.Remove(ended);
            }

            return await attempts[0].ConfigureAwait(false);
        }
        finally
        {
            await race.CancelAsync().ConfigureAwait(false);
            foreach (Task<Socket> loser in attempts)
                _ = DiscardAsync(loser);
        }
    }

    // Linux and Go take the unspecified address for this machine; Windows rejects it.
    private static IPAddress Dialable(IPAddress address) =>
        address.IsIPv4MappedToIPv6 ? address.MapToIPv4()
        : address.Equals(IPAddress.Any) ? IPAddress.Loopback
        : address.Equals(IPAddress.IPv6Any) ? IPAddress.IPv6Loopback
        : address;

    private static async Task<Socket> AttemptAsync(IPEndPoint target, Connect connect, CancellationToken cancellation)
    {
        var socket = new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            if (IPAddress.IsLoopback(target.Address))
                DisableSynRetransmission(socket);

            TcpOptions.RetransmitWithoutBackoff(socket);
            await connect(socket, target, cancellation).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static async Task DiscardAsync(Task<Socket> attempt)
    {
        await ((Task)attempt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (attempt.IsCompletedSuccessfully)
            attempt.Result.Dispose();
    }

    /// <summary>Windows retries a refused connection for two seconds, which would delay the failover from a stopped member.</summary>
    public static void DisableSynRetransmission(Socket socket)
    {
        const int SioTcpInitialRto = unchecked((int)0x98000011);
        if (!OperatingSystem.IsWindowsVersionAtLeast(10, 0, 16299))
            return;

        try
        {
            // TCP_INITIAL_RTO_PARAMETERS (mstcpip.h): UNSPECIFIED_RTT in two bytes, NO_SYN_RETRANSMISSIONS, padding.
            socket.IOControl(SioTcpInitialRto, [0xFF, 0xFF, 0xFE, 0], null);
        }
        catch (SocketException)
        {
            // Without the option, a refusal only takes longer.
        }
    }
}
