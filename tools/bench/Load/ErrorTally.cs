using Grpc.Core;

namespace Etcd.Bench.Load;

/// <summary>Counts failures by text. Not safe for concurrent use.</summary>
internal sealed class ErrorTally
{
    private readonly Dictionary<string, long> _counts = [];

    public long Total { get; private set; }

    public IEnumerable<KeyValuePair<string, long>> MostFrequent => _counts.OrderByDescending(entry => entry.Value);

    public static string Describe(RpcException failure) => $"{failure.StatusCode}: {failure.Status.Detail}";

    public void Add(string error, long count = 1)
    {
        _counts[error] = _counts.GetValueOrDefault(error) + count;
        Total += count;
    }

    public void Add(ErrorTally other)
    {
        foreach ((string error, long count) in other._counts)
            Add(error, count);
    }
}
