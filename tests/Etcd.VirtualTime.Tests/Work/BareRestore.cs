using System.Reflection;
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
    private static ulong IdOf(EtcdPreparedRestore prepared) => OnlyField<ulong>(OnlyField<IAsyncDisposable>(prepared));

    private static T OnlyField<T>(object owner) =>
        owner.GetType().GetFields(BindingFlags.Instance | BindingFlags.NonPublic).Select(field => field.GetValue(owner)).OfType<T>().Single();
}
