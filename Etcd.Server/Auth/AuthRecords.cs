using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Text;
using Etcd.Protocol.Authpb;
using Google.Protobuf;

namespace Etcd.Server.Auth;

/// <summary>
/// Encodes the auth state like etcd, for its database and for the store's meta records:
/// <code>
/// auth       authEnabled    01 or 00; absent until auth is first enabled
///            authRevision   8 bytes, big-endian
/// authUsers  NAME           authpb.User
/// authRoles  NAME           authpb.Role
/// </code>
/// </summary>
internal static class AuthRecords
{
    /// <summary>The bucket with the enabled flag and the revision.</summary>
    public const string AuthBucket = "auth";

    public const string UsersBucket = "authUsers";

    public const string RolesBucket = "authRoles";

    private const string EnabledKey = "authEnabled";
    private const string RevisionKey = "authRevision";

    /// <summary>Writes all records of a state.</summary>
    /// <param name="state">The state.</param>
    /// <param name="set">Receives bucket, key and value.</param>
    public static void Write(AuthSnapshot state, Action<string, byte[], byte[]> set)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(set);
        if (state.WasEnabled is { } enabled)
            set(AuthBucket, Encoding.ASCII.GetBytes(EnabledKey), [enabled ? (byte)1 : (byte)0]);

        byte[] revision = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(revision, state.Revision);
        set(AuthBucket, Encoding.ASCII.GetBytes(RevisionKey), revision);
        foreach (AuthUser user in state.Users.Values)
            set(UsersBucket, Encoding.UTF8.GetBytes(user.Name), Message(user).ToByteArray());

        foreach (AuthRole role in state.Roles.Values)
            set(RolesBucket, Encoding.UTF8.GetBytes(role.Name), Message(role).ToByteArray());
    }

    public static Permission Message(KeyPermission permission)
    {
        ArgumentNullException.ThrowIfNull(permission);
        return new Permission
        {
            PermType = (Permission.Types.Type)permission.Kind,
            Key = ByteString.CopyFrom(permission.Key),
            RangeEnd = ByteString.CopyFrom(permission.RangeEnd),
        };
    }

    public static KeyPermission Read(Permission message)
    {
        ArgumentNullException.ThrowIfNull(message);
        return new KeyPermission((PermissionKind)message.PermType, message.Key.ToByteArray(), message.RangeEnd.ToByteArray());
    }

    private static User Message(AuthUser user)
    {
        var message = new User { Name = ByteString.CopyFromUtf8(user.Name), Password = ByteString.CopyFrom(user.PasswordHash) };
        message.Roles.AddRange(user.Roles);
        if (user.NoPassword is { } none)
            message.Options = new UserAddOptions { NoPassword = none };

        return message;
    }

    private static Role Message(AuthRole role)
    {
        var message = new Role { Name = ByteString.CopyFromUtf8(role.Name) };
        message.KeyPermission.AddRange(role.Permissions.Select(Message));
        return message;
    }

    /// <summary>Builds a state from records, in any order.</summary>
    public sealed class Reader
    {
        private readonly List<User> _users = [];
        private readonly List<Role> _roles = [];
        private bool? _enabled;
        private ulong _revision = 1;

        public int UserCount => _users.Count;

        /// <summary>Reads a record of one of the three buckets.</summary>
        /// <returns>Whether the record is known.</returns>
        /// <exception cref="InvalidDataException">The record is corrupt.</exception>
        /// <exception cref="InvalidProtocolBufferException">The record is corrupt.</exception>
        public bool Take(string bucket, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
        {
            switch (bucket)
            {
                case UsersBucket:
                    User user = User.Parser.ParseFrom(value);
                    Check(key, user.Name);
                    _users.Add(user);
                    return true;
                case RolesBucket:
                    Role role = Role.Parser.ParseFrom(value);
                    Check(key, role.Name);
                    _roles.Add(role);
                    return true;
                case AuthBucket when key.SequenceEqual("authEnabled"u8):
                    _enabled = value is [1];
                    return true;
                case AuthBucket when key.SequenceEqual("authRevision"u8):
                    if (value.Length != sizeof(ulong))
                        throw new InvalidDataException("the auth revision does not have 8 bytes");

                    // Without a stored revision, a member starts with 1.
                    _revision = Math.Max(1, BinaryPrimitives.ReadUInt64BigEndian(value));
                    return true;
                default:
                    return false;
            }
        }

        public AuthSnapshot ToState()
        {
            AuthSnapshot empty = AuthSnapshot.Initial;
            ImmutableSortedDictionary<string, AuthRole> roles = empty.Roles.SetItems(_roles.Select(r => new AuthRole(r.Name.ToStringUtf8(), [.. r.KeyPermission.Select(Read)]))
                .Select(r => KeyValuePair.Create(r.Name, r)));
            ImmutableSortedDictionary<string, AuthUser> users = empty.Users.SetItems(_users
                .Select(u => new AuthUser(u.Name.ToStringUtf8(), u.Password.ToByteArray(), [.. u.Roles], u.Options?.NoPassword, roles)
                {
                    PasswordRevision = _revision,
                })
                .Select(u => KeyValuePair.Create(u.Name, u)));
            return new AuthSnapshot { WasEnabled = _enabled, Revision = _revision, Roles = roles, Users = users };
        }

        private static void Check(ReadOnlySpan<byte> key, ByteString name)
        {
            if (!name.Span.SequenceEqual(key))
                throw new InvalidDataException("the name in the record differs from its key");
        }
    }
}
