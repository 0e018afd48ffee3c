namespace Etcd.Client.Hosting;

/// <summary>Decides when a service of a partition or a leader has recovered from a failure.</summary>
internal static class ServiceFailures
{
    // Longer than the timeouts of database and HTTP clients, so a service that fails slowly does not count as recovered.
    private const int RecoveryTimesToLive = 25;

    /// <summary>Whether a service had recovered from any earlier failure when it failed after this time.</summary>
    public static bool HadRecovered(TimeSpan ranFor, TimeSpan timeToLive) => ranFor >= timeToLive * RecoveryTimesToLive;

    /// <summary>How long the next attempt must run before a failure is no longer reported: well past the point where this one failed.</summary>
    public static TimeSpan ShownFor(TimeSpan ranFor, TimeSpan timeToLive) =>
        HadRecovered(ranFor, timeToLive) ? timeToLive : TimeSpan.FromTicks(Math.Max(timeToLive.Ticks, 2 * ranFor.Ticks));
}
