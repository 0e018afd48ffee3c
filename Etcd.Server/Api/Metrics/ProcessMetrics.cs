using System.Diagnostics;
using System.Globalization;
using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Metrics;

/// <summary>Metrics of this process: those of Prometheus' process collector, two of etcd's own, the release and the logger's.</summary>
internal static class ProcessMetrics
{
    private const string Descriptors = "/proc/self/fd";
    private const string SystemLimits = "/proc/self/limits";
    private const string NetworkCounts = "/proc/self/net/netstat";

    /// <summary>Writes the metrics; those that need /proc only where it exists.</summary>
    public static void Write(PrometheusWriter text)
    {
        using var process = Process.GetCurrentProcess();
        text.Counter(
            "process_cpu_seconds_total", "Total user and system CPU time spent in seconds.", process.TotalProcessorTime.TotalSeconds);
        text.Gauge("process_resident_memory_bytes", "Resident memory size in bytes.", process.WorkingSet64);
        text.Gauge("process_virtual_memory_bytes", "Virtual memory size in bytes.", process.VirtualMemorySize64);
        text.Gauge(
            "process_start_time_seconds",
            "Start time of the process since unix epoch in seconds.",
            new DateTimeOffset(process.StartTime.ToUniversalTime(), TimeSpan.Zero).ToUnixTimeMilliseconds() / 1000.0);
        text.Write(new Metric(
            MetricKind.Gauge,
            "etcd_server_build_info",
            "1, with this server's own release and commit as labels.",
            static () => [new(1, ("release", Release.Version), ("commit", Release.Commit))]));
        text.Counter(
            "etcd_server_logger_dropped_lines_total",
            "The total number of log lines dropped because an output was blocked or failing.",
            LoggerMetrics.DroppedLines.Value);
        text.Counter(
            "etcd_server_audit_dropped_records_total",
            "The total number of audit records dropped because the output was blocked or failing.",
            LoggerMetrics.DroppedAuditRecords.Value);
        if (Directory.Exists(Descriptors))
            WriteDescriptors(text);

        if (File.Exists(SystemLimits))
        {
            // "Unlimited" is reported as the largest number.
            text.Gauge(
                "process_virtual_memory_max_bytes", "Maximum amount of virtual memory available in bytes.", Limit("Max address space") ?? ulong.MaxValue);
        }

        if (File.Exists(NetworkCounts))
            WriteNetwork(text);
    }

    /// <summary>This process's limit of open files; null where it is unknown.</summary>
    public static double? DescriptorsMax() => File.Exists(SystemLimits) ? Limit("Max open files") : null;

    // Max open files            1024                 524288               files
    private static double? Limit(string label)
    {
        string? line = File.ReadLines(SystemLimits).FirstOrDefault(l => l.StartsWith(label, StringComparison.Ordinal));
        string? soft = line?[label.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();
        return double.TryParse(soft, NumberStyles.None, CultureInfo.InvariantCulture, out double most) ? most : null;
    }

    // These counters cover all processes in the same network namespace.
    // IpExt: InNoRoutes InTruncatedPkts InMcastPkts OutMcastPkts InBcastPkts OutBcastPkts InOctets OutOctets ...
    // IpExt: 0 0 0 0 0 0 84995176869 84135900225 ...
    private static void WriteNetwork(PrometheusWriter text)
    {
        string[][] lines =
            [.. File.ReadLines(NetworkCounts).Where(static l => l.StartsWith("IpExt:", StringComparison.Ordinal)).Select(static l => l.Split(' '))];
        if (lines is not [var names, var counts])
            return;

        text.Counter(
            "process_network_receive_bytes_total", "Number of bytes received by the process over the network.", Count("InOctets"));
        text.Counter("process_network_transmit_bytes_total", "Number of bytes sent by the process over the network.", Count("OutOctets"));

        double Count(string name)
        {
            int at = Array.IndexOf(names, name);
            return at >= 0 && at < counts.Length && double.TryParse(counts[at], NumberStyles.None, CultureInfo.InvariantCulture, out double count) ? count : 0;
        }
    }

    private static void WriteDescriptors(PrometheusWriter text)
    {
        int used = Directory.EnumerateFileSystemEntries(Descriptors).Count();
        text.Gauge("os_fd_used", "The number of used file descriptors.", used);
        text.Gauge("process_open_fds", "Number of open file descriptors.", used);
        if (DescriptorsMax() is { } most)
        {
            text.Gauge("os_fd_limit", "The file descriptor limit.", most);
            text.Gauge("process_max_fds", "Maximum number of open file descriptors.", most);
        }
    }
}
