using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <content>Supports followers of earlier releases, which do not number their batches.</content>
internal sealed partial class BatchDeduplicator
{
    /// <summary>Those releases send each batch only once, so it cannot be a duplicate.</summary>
    private static bool AdmitsUnnumbered(in Message message) => message.Type == MessageType.BoundProp;
}
