namespace Etcd.Client;

internal static class Timestamps
{
    /// <summary>The timestamp that this clock will have after the delay.</summary>
    public static long TimestampAfter(this TimeProvider time, TimeSpan delay) => time.GetTimestamp() + (long)(delay.TotalSeconds * time.TimestampFrequency);
}
