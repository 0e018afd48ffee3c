using System.CommandLine;
using Etcd.Bench.Load;

namespace Etcd.Bench.Options;

/// <summary>The options shared by <c>load</c> and <c>compare</c>.</summary>
internal static class LoadSettings
{
    // Keys are decimal digits, so a larger key space would not fit into the smallest key size.
    private const int KeySpaceMax = 100_000_000;
    private const int KeyBytesMin = 8;
    private const int ValueBytesMax = 1_048_576;

    private static readonly LoadOptions Defaults = new() { Host = "", Ports = [] };

    private static readonly Option<int> Connections =
        Values.Whole("--conns", $"number of shared connections; defaults to one per client up to {LoadOptions.ConnectionsDefaultMax}", null);

    private static readonly Option<int> Threads = Values.Whole("--threads", "has no effect: the load runs on the thread pool", null, 1, 64);
    private static readonly Option<double> Seconds = Values.Number("--seconds", "measured time", Defaults.Duration.TotalSeconds, 0.1);
    private static readonly Option<double> Ramp = Values.Number("--ramp", "ramp-up time in seconds, not measured", Defaults.Ramp.TotalSeconds, 0);
    private static readonly Option<int> KeySize = Values.Whole("--key-size", "key size in bytes", Defaults.KeyBytes, KeyBytesMin, 1024);
    private static readonly Option<int> ValueSize = Values.Whole("--value-size", "value size in bytes", Defaults.ValueBytes, 0, ValueBytesMax);
    private static readonly Option<int> KeySpace = Values.Whole("--key-space", "number of distinct keys", (int)Defaults.KeySpace, 1, KeySpaceMax);
    private static readonly Option<KeyOrder> Keys = Values.Choice("--keys", "order of the keys", Defaults.KeyOrder);
    private static readonly Option<int> Seed = Values.Whole("--seed", "random seed for keys and values", (int)Defaults.Seed, 0);

    public static void AddLoad(this Command command)
    {
        foreach (Option option in (Option[])[Connections, Threads, Seconds, Ramp, KeySize, ValueSize, KeySpace, Keys, Seed])
            command.Add(option);
    }

    public static LoadOptions Read(ParseResult typed, string host, params int[] ports) => new()
    {
        Host = host,
        Ports = ports,
        Connections = typed.GetValue(Connections),
        Duration = TimeSpan.FromSeconds(typed.GetValue(Seconds)),
        Ramp = TimeSpan.FromSeconds(typed.GetValue(Ramp)),
        KeyBytes = typed.GetValue(KeySize),
        ValueBytes = typed.GetValue(ValueSize),
        KeySpace = typed.GetValue(KeySpace),
        KeyOrder = typed.GetValue(Keys),
        Seed = (ulong)typed.GetValue(Seed),
    };
}
