namespace Etcd.Server.Primitives;

/// <summary>Metrics of the logger, which belongs to the process rather than to a member.</summary>
internal static class LoggerMetrics
{
    /// <summary>Lines that a blocked or failing output did not get, summed over all outputs.</summary>
    public static StripedCounter DroppedLines { get; } = new();

    /// <summary>The same for the records of --audit-log.</summary>
    public static StripedCounter DroppedAuditRecords { get; } = new();
}
