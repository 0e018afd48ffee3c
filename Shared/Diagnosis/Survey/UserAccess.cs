using Etcd.Client;
using Etcd.Protocol.Authpb;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Ctl.Diagnosis.Survey;

/// <summary>How much access a user's roles grant. It is read with etcd's own calls, so it is available for every version.</summary>
internal sealed record UserAccess(string Name, bool IsRoot, bool WritesAllKeys)
{
    private const string RootRole = "root";

    public static async Task<IReadOnlyList<UserAccess>> ReadAsync(Auth.AuthClient auth, CancellationToken cancellation)
    {
        Dictionary<string, IEnumerable<Permission>> roles = [];
        List<UserAccess> users = [];
        foreach (string name in (await auth.UserListAsync(new AuthUserListRequest(), cancellationToken: cancellation)).Users)
        {
            try
            {
                string[] own = [.. (await auth.UserGetAsync(new AuthUserGetRequest { Name = name }, cancellationToken: cancellation)).Roles];
                foreach (string role in own.Where(role => role != RootRole && !roles.ContainsKey(role)))
                    roles[role] = (await auth.RoleGetAsync(new AuthRoleGetRequest { Role = role }, cancellationToken: cancellation)).Perm;

                users.Add(new(name, own.Contains(RootRole), CoverAllKeys(own.SelectMany(role => roles.GetValueOrDefault(role, [])))));
            }
            catch (EtcdException e) when (e.ErrorId == EtcdErrorId.UserNotFound)
            {
                // It has just been deleted.
            }
        }

        return users;
    }

    // The first key is a zero byte. As the end of a range, that byte stands for no end.
    private static bool CoverAllKeys(IEnumerable<Permission> permissions)
    {
        var order = Comparer<ByteString>.Create(static (a, b) => a.Span.SequenceCompareTo(b.Span));
        var covered = ByteString.CopyFrom(0);
        foreach (Permission write in permissions.Where(static p => p.PermType != Permission.Types.Type.Read).OrderBy(static p => p.Key, order))
        {
            if (order.Compare(write.Key, covered) > 0)
                return false;

            if (write.RangeEnd.Span is [0])
                return true;

            covered = order.Compare(write.RangeEnd, covered) > 0 ? write.RangeEnd : covered;
        }

        return false;
    }
}
