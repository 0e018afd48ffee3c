using Etcd.Client;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Ctl.Concurrency;

/// <summary>Helpers for the key that represents a lock or a leadership, and lasts as long as its session.</summary>
internal static class SessionKeys
{
    /// <summary>Creates the request that reads such a key.</summary>
    public static RangeRequest RequestOf(EtcdKey key) => new() { Key = ByteString.CopyFrom(key.Span) };

    /// <summary>Whether a read found the key that the session created at this revision.</summary>
    public static bool IsHeld(RangeResponse read, EtcdSession session, long revision) =>
        read.Kvs is [{ } key] && key.CreateRevision == revision && key.Lease == session.LeaseId.Value;

    /// <summary>Why a key was lost. For a lease that has ended, the text is etcdctl's.</summary>
    public static async Task<string> CauseOfLossAsync(EtcdSession session)
    {
        try
        {
            // A revoke shows as a deleted key before the session's next renewal fails.
            return session.IsLost || await session.Client.Leases.TimeToLiveAsync(session.LeaseId) is null
                ? "session expired"
                : "the key was deleted or replaced";
        }
        catch (EtcdException)
        {
            return "the key or its session is lost";
        }
    }

    /// <summary>Waits until the key is lost, or the user interrupts the command.</summary>
    /// <returns>Whether it is lost.</returns>
    public static async Task<bool> WaitAsync(CancellationToken lost, CancellationToken interrupted)
    {
        using var any = CancellationTokenSource.CreateLinkedTokenSource(lost, interrupted);
        await Task.Delay(Timeout.Infinite, any.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !interrupted.IsCancellationRequested;
    }
}
