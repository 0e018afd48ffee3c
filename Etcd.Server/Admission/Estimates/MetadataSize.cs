using Etcd.Server.Alarms;
using Etcd.Server.Auth;
using Etcd.Server.Membership;

namespace Etcd.Server.Admission.Estimates;

/// <summary>
/// Estimates the memory of users, roles, members and alarms. They are all in memory, and every checkpoint copies them, so they have a
/// small budget of their own. The sizes include those copies, which also covers a response that lists everything. Thread-safe.
/// </summary>
internal sealed class MetadataSize(AuthStore auth, ClusterState cluster, AlarmStore alarms, AdmissionControl control)
{
    private const int TextCopies = 6;
    private const int ItemBytes = 256;
    private const int UserOrRoleBytes = 512;

    // Each user holds the ranges of all its roles, twice while they are rebuilt.
    private const int GrantedBytes = 64;

    private Tuple<AuthSnapshot, long>? _measured;

    /// <summary>The longest request about users, roles, permissions or a member's URLs.</summary>
    public long RequestBytesMax => control.Budget.QueueBytes / 64;

    public long BytesMax => control.Budget.QueueBytes;

    public long UsedBytes => UserBytes + ClusterBytes;

    public long UserBytes
    {
        get
        {
            AuthSnapshot now = auth.Current;
            return (_measured is { } known && known.Item1 == now ? known : _measured = Tuple.Create(now, Measure(now))).Item2;
        }
    }

    /// <summary>Members and alarms.</summary>
    public long ClusterBytes => ((long)alarms.Raised.Count * ItemBytes)
        + cluster.Current.Members.Sum(static m => Of(m.Name) + m.PeerUrls.Sum(Of) + m.ClientUrls.Sum(Of));

    /// <summary>Refuses to add a user, a role, a permission or an alarm while the metadata budget is used up.</summary>
    /// <exception cref="Protocol.Errors.EtcdErrorException">The budget is used up.</exception>
    public void RequireCapacity(Reservation call)
    {
        if (UsedBytes >= BytesMax)
            throw control.Refuse(Refusal.Metadata, call).ToException();
    }

    private static long Measure(AuthSnapshot state) => state.Roles.Values.Sum(Of) + state.Users.Values.Sum(user =>
        UserOrRoleBytes + ((long)TextCopies * (user.Name.Length + user.PasswordHash.Length))
        + user.Roles.Sum(role => Of(role) + ((long)GrantedBytes * (state.Roles.GetValueOrDefault(role)?.Permissions.Count ?? 0))));

    private static long Of(AuthRole role) => UserOrRoleBytes + ((long)TextCopies * role.Name.Length)
        + role.Permissions.Sum(static p => ItemBytes + ((long)TextCopies * (p.Key.Length + p.RangeEnd.Length)));

    private static long Of(string text) => 64 + ((long)TextCopies * text.Length);
}
