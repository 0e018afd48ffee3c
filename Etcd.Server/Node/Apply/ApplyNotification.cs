using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Apply;

/// <summary>
/// Notifies the owner of raft of an applied membership change or an installed snapshot. Notifications arrive in log order.
/// </summary>
/// <param name="Index">The entry's or snapshot's index.</param>
/// <param name="Change">The membership change; null if a snapshot was installed.</param>
/// <param name="Request">
/// The request for the change. It completes only once raft knows of the change, or the next change could be refused (etcd issue
/// 15528).
/// </param>
internal readonly record struct ApplyNotification(LogIndex Index, ConfChange? Change, Proposal? Request);
