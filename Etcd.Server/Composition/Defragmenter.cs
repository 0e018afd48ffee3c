using Etcd.Protocol.Errors;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Composition;

/// <summary>Defragments a member's store, on request or at startup, and logs the result as etcd does.</summary>
internal sealed class Defragmenter(MemberContext context, ReplicatedState state, MemberNode node)
{
    private MvccStore Store => state.Store;

    public async Task RunAsync()
    {
        (ILogger log, string path) = (context.Logger, context.Options.EffectiveDataDir);
        (long began, long bytesBefore) = (context.Clock.GetTimestamp(), Store.SizeBytes);
        MemberLogMessages.Defragmenting(log, path, bytesBefore, Store.SizeInUseBytes);
        Task done = state.Machine.DefragmentAsync();
        node.ExpectMaintenance();
        try
        {
            await done.WaitAsync(context.Stopping);
            (string took, long bytes) = (GoDuration.ToText(context.Clock.GetElapsedTime(began)), Store.SizeBytes);
            MemberLogMessages.Defragmented(log, path, bytes - bytesBefore, bytes, Store.SizeInUseBytes, took);
        }
        catch (OperationCanceledException)
        {
            throw EtcdErrors.Stopped.ToException();
        }
    }

    /// <summary>Defragments if that frees at least --bootstrap-defrag-threshold-megabytes.</summary>
    public async Task RunAtStartAsync()
    {
        long megabytes = context.Options.BootstrapDefragMegabytes;
        if (megabytes > 0 && (Store.SizeBytes - Store.SizeInUseBytes) >> 20 >= megabytes)
        {
            MemberLogMessages.DefragmentingFirst(context.Logger, Store.SizeBytes, Store.SizeInUseBytes);
            await RunAsync();
        }
        else if (megabytes > 0)
        {
            MemberLogMessages.SkippingDefragmentation(context.Logger, Store.SizeBytes, Store.SizeInUseBytes, megabytes << 20);
        }
    }
}
