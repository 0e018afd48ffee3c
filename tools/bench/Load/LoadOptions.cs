using System.Net.Security;
using Grpc.Core;

namespace Etcd.Bench.Load;

/// <summary>What clients do. All but the first two and the last are named as in etcd's benchmark.</summary>
internal enum WorkloadKind
{
    Put,
    Range,
    TxnPut,
    TxnMixed,
    LeaseKeepalive,
    Stm,
    SdkPut,
}

internal enum KeyOrder
{
    Random,
    Sequential,
}

internal sealed record LoadOptions
{
    public const int ConnectionsDefaultMax = 10;

    public required string Host { get; init; }

    /// <summary>Identifies the user; null for none.</summary>
    public string? Token { get; init; }

    public string TokenHeader { get; init; } = "token";

    /// <summary>Verifies a server's certificate; null for plaintext.</summary>
    public RemoteCertificateValidationCallback? Tls { get; init; }

    /// <summary>The servers' ports. Connections are spread over them round-robin.</summary>
    public required IReadOnlyList<int> Ports { get; init; }

    public WorkloadKind Workload { get; init; }

    /// <summary>The number of clients, each with one call at a time; in an open loop, the maximum number of concurrent calls.</summary>
    public int Clients { get; init; } = 100;

    /// <summary>The number of connections, shared evenly by the clients; 0 for one per client, up to ten.</summary>
    public int Connections { get; init; }

    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>If set, the measurement continues after the duration while this returns true. Called often, from one thread.</summary>
    public Func<bool>? GoesOn { get; init; }

    /// <summary>Whether the measured time may pass without a completed call, as one short turn of many may.</summary>
    public bool MayStall { get; init; }

    /// <summary>The time under load before the measurement starts, so that connecting and the first calls do not count.</summary>
    public TimeSpan Ramp { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The offered load in calls per second, independent of the server; 0 for a closed loop.</summary>
    public double Rate { get; init; }

    /// <summary>Stops after this many calls, which are measured from the first; 0 to stop after the duration.</summary>
    public long CallsMax { get; init; }

    public int KeyBytes { get; init; } = 8;

    public int ValueBytes { get; init; } = 256;

    public long KeySpace { get; init; } = 100_000;

    public KeyOrder KeyOrder { get; init; } = KeyOrder.Random;

    public ulong Seed { get; init; } = 1;

    public int ConnectionCount => Math.Min(Clients, Connections > 0 ? Connections : ConnectionsDefaultMax);

    /// <summary>The headers of each call, as the SDK sends them.</summary>
    public Metadata CreateHeaders()
    {
        var headers = new Metadata { { "client-api-version", "3.7" } };
        if (Token is not null)
            headers.Add(TokenHeader, Token);
        return headers;
    }

    /// <summary>The same load with other keys for each turn. The seed is an offset into the sequence of random keys, and these are far apart.</summary>
    public LoadOptions ForTurn(int turn) => this with { Seed = Seed + ((ulong)turn << 32) };

    /// <summary>The load that puts each key of the key space once.</summary>
    public LoadOptions ForPreload() => this with
    {
        Workload = WorkloadKind.Put,
        KeyOrder = KeyOrder.Sequential,
        CallsMax = KeySpace,
        Clients = 500,
        Rate = 0,
    };
}
