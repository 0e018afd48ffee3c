using System.Runtime.CompilerServices;
using Etcd.Client;
using Etcd.Protocol.Restorepb;

namespace Etcd.VirtualTime.Tests.Work;

/// <summary>A live restore by a client that knows nothing of schedules, so that only their instances can repair them.</summary>
internal static class BareRestore
{
    /// <returns>The revision of the switch.</returns>
    public static async Task<long> SwitchAsync(EtcdClient client, EtcdPreparedRestore prepared, CancellationToken cancellation)
    {
        var restore = new Restore.RestoreClient(client.CreateCallInvoker());
        return (await restore.SwitchKeepingLeasesAsync(new SwitchRequest { Id = IdOf(prepared) }, cancellationToken: cancellation)).Header.Revision;
    }

    // The client's invoker cannot upload a stream, so the SDK prepares the restore.
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_id")]
    private static extern ref ulong IdOf(EtcdPreparedRestore prepared);
}
