namespace Etcd.Client.Hosting;

/// <summary>The values of <see cref="EtcdScheduleRun.SkipReason"/>. They are stored, so they must not change.</summary>
internal static class SkipReasons
{
    public const string Paused = "paused";
    public const string Overlap = "overlap";
    public const string Missed = "missed";
    public const string Redefined = "redefined";
    public const string Expired = "expired";
    public const string Restored = "restored";
}
