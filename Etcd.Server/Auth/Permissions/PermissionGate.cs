using System.Text;
using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Lease;

namespace Etcd.Server.Auth.Permissions;

/// <summary>
/// Refuses committed commands whose user lacks permission, identically on all members: the permissions as of this log position
/// count, not those at the time of the request. Apply thread.
/// </summary>
internal sealed class PermissionGate(AuthStore auth, LeaseManager leases)
{
    // Consecutive commands often come from the same user: decode the name only once.
    private byte[] _lastName = [];
    private string _lastUser = "";

    /// <summary>The error for a refused command; null if it is allowed.</summary>
    public EtcdError? Refuse(in CommandReader command)
    {
        AuthSnapshot now = auth.Current;
        return now.IsEnabled ? new RequestPermissions(now, CallerOf(command), leases).Command(command.Field, command.Payload) : null;
    }

    public AuthInfo CallerOf(in CommandReader command)
    {
        ReadOnlySpan<byte> name = command.User.Span;
        if (!name.SequenceEqual(_lastName))
        {
            _lastName = name.ToArray();
            _lastUser = Encoding.UTF8.GetString(name);
        }

        return new AuthInfo(_lastUser, command.AuthRevision);
    }
}
