namespace Etcd.Server.Primitives;

/// <summary>Converts the connection flags of etcd's Go client to the times of .NET's HTTP handler. etcdctl compiles this file too.</summary>
internal static class GoClientTimes
{
    /// <summary>Zero means no timeout.</summary>
    public static TimeSpan DialTimeout(TimeSpan flag) => flag > TimeSpan.Zero ? flag : Timeout.InfiniteTimeSpan;

    /// <summary>Zero disables pings. The minimum is grpc-go's: etcd disconnects clients that ping too often.</summary>
    public static TimeSpan KeepAliveInterval(TimeSpan flag) => flag > TimeSpan.Zero ? AtLeast(flag, seconds: 10) : Timeout.InfiniteTimeSpan;

    /// <summary>Zero means grpc-go's default. The handler throws for less than a second.</summary>
    public static TimeSpan KeepAliveTimeout(TimeSpan flag) => AtLeast(flag, seconds: flag == TimeSpan.Zero ? 20 : 1);

    private static TimeSpan AtLeast(TimeSpan time, int seconds) => time.TotalSeconds > seconds ? time : TimeSpan.FromSeconds(seconds);
}
