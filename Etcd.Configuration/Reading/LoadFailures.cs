using Etcd.Client;
using Etcd.Protocol.Errors;

namespace Etcd.Configuration.Reading;

/// <summary>Classifies the exceptions of reads and watches.</summary>
internal static class LoadFailures
{
    public static bool IsFailure(Exception e) => e is EtcdException or EtcdConfigurationException or TimeoutException or StoreReplacedException;

    public static bool IsReplacement(Exception e) => e is StoreReplacedException or EtcdClusterChangedException;

    public static bool IsDenial(Exception e) => e is EtcdException { ErrorId: EtcdErrorId.PermissionDenied };

    public static bool IsOutage(Exception e) =>
        e is TimeoutException or EtcdUnavailableException or EtcdTimeoutException or EtcdException { IsTransient: true };

    // All outages have the same reason, because the attempts of one outage fail in different ways: refused, timed out, or without a
    // leader.
    public static string ReasonOf(Exception e) => IsOutage(e) ? "" : e.Message;

    public static string? KeyOf(Exception e) => (e as EtcdConfigurationException)?.Key;
}
