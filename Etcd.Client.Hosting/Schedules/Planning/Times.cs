namespace Etcd.Client.Hosting;

/// <summary>Compares times, ignoring a missing one.</summary>
internal static class Times
{
    public static DateTimeOffset Min(DateTimeOffset a, DateTimeOffset? b) => b < a ? b.Value : a;

    public static DateTimeOffset Max(DateTimeOffset a, DateTimeOffset? b) => b > a ? b.Value : a;
}
