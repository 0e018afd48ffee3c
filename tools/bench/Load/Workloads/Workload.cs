using Google.Protobuf;

namespace Etcd.Bench.Load;

/// <summary>
/// What a load's clients ask for. A request is one call, or several that follow from each other; its latency is that of all of them.
/// Shared by the clients of a worker, which keep their messages themselves.
/// </summary>
internal abstract class Workload(LoadOptions options)
{
    /// <summary>The minimum size of an answer that has only a header: a cluster id, a member id and a revision.</summary>
    protected const int HeaderBytesMin = 8;

    /// <summary>The paths of the methods that it calls. Messages name them by index.</summary>
    public abstract IReadOnlyList<string> Paths { get; }

    /// <summary>Whether <see cref="Continue"/> reads the answers.</summary>
    public virtual bool ReadsAnswers => false;

    protected LoadOptions Options { get; } = options;

    /// <summary>A key of the right size, in whose place messages get the digits.</summary>
    protected ByteString Key => RequestMessage.KeyPlaceholder(Options.KeyBytes);

    public static Workload Create(LoadOptions options) => options.Workload switch
    {
        WorkloadKind.Put => new PutWorkload(options),
        WorkloadKind.Range => new RangeWorkload(options),
        WorkloadKind.TxnPut => new TxnPutWorkload(options),
        WorkloadKind.TxnMixed => new TxnMixedWorkload(options),
        WorkloadKind.LeaseKeepalive => new LeaseKeepaliveWorkload(options),
        WorkloadKind.Stm => new StmWorkload(options),
        WorkloadKind.SdkPut => RetryablePutWorkload.CreateIfSupported(options) ?? new PutWorkload(options),
        _ => throw new ArgumentOutOfRangeException(nameof(options)),
    };

    /// <summary>Encodes the messages of a new client.</summary>
    public abstract RequestMessage[] CreateMessages();

    /// <summary>Sets up the first call of request number <paramref name="sequence"/>.</summary>
    public virtual void Begin(ClientCall call, long sequence)
    {
        call.Use(0);
        call.Messages[0].SetKey(0, KeyOf(sequence));
    }

    /// <summary>Called after a successful answer. Returns false if the request is complete; otherwise it has set up its next call.</summary>
    public virtual bool Continue(ClientCall call) => false;

    protected long KeyOf(long sequence) => Options.KeyOrder == KeyOrder.Sequential
        ? sequence % Options.KeySpace
        : (long)(Scatter((ulong)sequence + Options.Seed) % (ulong)Options.KeySpace);

    /// <summary>A random value, the same for all requests.</summary>
    protected ByteString Value()
    {
        byte[] value = new byte[Options.ValueBytes];
        new Random((int)Options.Seed).NextBytes(value);
        return ByteString.CopyFrom(value);
    }

    // SplitMix64: stateless, so that the keys of a run depend only on the seed.
    protected static ulong Scatter(ulong value)
    {
        value += 0x9E3779B97F4A7C15;
        value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
        value = (value ^ (value >> 27)) * 0x94D049BB133111EB;
        return value ^ (value >> 31);
    }
}
