using Google.Protobuf;
using Grpc.Core;
using Once = Etcd.Protocol.Oncepb;

namespace Etcd.Bench.Load;

/// <summary>The keys and the value of a load, which depend only on its options. Shared by all its clients.</summary>
internal sealed class Workload
{
    /// <summary>The puts of a <c>txn-put</c>. The key space must have as many keys.</summary>
    public const int TxnPuts = 10;

    /// <summary>The keys that a <c>txn-mixed</c> reads, as in etcd's script for heat maps.</summary>
    public const int PageKeys = 100;

    public Workload(LoadOptions options)
    {
        Options = options;
        byte[] value = new byte[options.ValueBytes];
        new Random((int)options.Seed).NextBytes(value);
        Value = ByteString.CopyFrom(value);
    }

    public LoadOptions Options { get; }

    public ByteString Value { get; }

    /// <summary>The position from the latest response to any client. Null where the SDK would fall back to plain puts.</summary>
    public Once.LogPosition? Position { get; set; }

    public static async Task<Workload> PrepareAsync(LoadOptions options, CallInvoker server, CallOptions call) =>
        new(options) { Position = options.Workload == WorkloadKind.SdkPut ? await PositionAsync(server, call) : null };

    public long KeyNumber(long sequence) => Options.KeyOrder == KeyOrder.Sequential
        ? sequence % Options.KeySpace
        : (long)(Scatter((ulong)sequence + Options.Seed) % (ulong)Options.KeySpace);

    /// <summary>The number in decimal digits, padded to the size of a key.</summary>
    public ByteString Key(long number)
    {
        byte[] digits = new byte[Options.KeyBytes];
        for (int i = digits.Length - 1; i >= 0; i--, number /= 10)
            digits[i] = (byte)('0' + (number % 10));
        return UnsafeByteOperations.UnsafeWrap(digits);
    }

    /// <summary>True for half of the requests. It has another seed than the keys, so that all keys are written.</summary>
    public bool IsRead(long sequence) => (Scatter((ulong)sequence + ~Options.Seed) & 1) == 0;

    private static async Task<Once.LogPosition?> PositionAsync(CallInvoker server, CallOptions call)
    {
        try
        {
            Once.PositionResponse response = await new Once.KV.KVClient(server).PositionAsync(new Once.PositionRequest(), call);
            return response.Unsupported ? null : response.Position;
        }
        catch (RpcException exception) when (exception.StatusCode == StatusCode.Unimplemented)
        {
            return null;
        }
    }

    // SplitMix64: stateless, so that the keys of a run depend only on the seed.
    private static ulong Scatter(ulong value)
    {
        value += 0x9E3779B97F4A7C15;
        value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
        value = (value ^ (value >> 27)) * 0x94D049BB133111EB;
        return value ^ (value >> 31);
    }
}
