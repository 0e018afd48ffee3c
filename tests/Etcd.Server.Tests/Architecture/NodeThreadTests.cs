using Etcd.Server.Node;
using Etcd.Server.Node.Apply;
using Etcd.Server.Node.Log;
using Etcd.Server.Node.Owner;

namespace Etcd.Server.Tests.Architecture;

/// <summary>
/// Keeps the threads of a node apart: a type in `Node/Owner`, `Node/Log` or `Node/Apply` is for one thread at a time, so other folders may not
/// mention it. Exceptions are the types that admit that thread, those in <see cref="NodeSharedState"/>, and the items in their queues.
/// </summary>
public sealed class NodeThreadTests
{
    private static readonly string[] OneThreadAtATime = [typeof(RaftOwner).Namespace!, typeof(LogWriter).Namespace!, typeof(ApplyLoop).Namespace!];

    private static readonly HashSet<Type> Open =
    [
        typeof(RaftOwner), typeof(LogWriter), typeof(ApplyLoop),
        .. typeof(NodeSharedState).GetProperties().Select(p => p.PropertyType),
        typeof(AppendJob), typeof(ApplyNotification), typeof(StateReplacement), typeof(LeaderTransfer),
    ];

    [Fact]
    public void A_type_for_one_thread_is_used_in_its_directory_only()
    {
        (Type From, Type To)[] crossings =
        [
            .. from type in typeof(MemberNode).Assembly.GetTypes()
               from other in TypeReferences.Of(type)
               where OneThreadAtATime.Contains(other.Namespace) && other.Namespace != type.Namespace
               select (type, other),
        ];
        Assert.Contains((typeof(MemberNode), typeof(RaftOwner)), crossings);
        Assert.Empty(crossings.Where(c => !Open.Contains(c.To)).Select(c => $"{c.From} mentions {c.To}"));
    }
}
