using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Usagepb;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Google.Protobuf;
using static Etcd.Protocol.Usagepb.UserDifference.Types;

namespace Etcd.Server.Api.Provisioning;

/// <summary>
/// Plans the auth changes for one managed user, by comparing its declaration with its record and with the cluster. Only access that
/// is new in the declaration is granted: anything else that is missing was revoked by an administrator. If the work is interrupted
/// after any step, a new plan finds the remaining steps.
/// </summary>
internal sealed class ManagedUserPlan(ManagedUser user, AuthSnapshot state, PasswordHashCache hashes)
{
    private readonly AuthUser? _stored = state.Users.GetValueOrDefault(user.Name);
    private readonly AuthRole? _role = state.Roles.GetValueOrDefault(user.Role);
    private readonly ManagedUserRecord[] _records = [.. ManagedUserRecord.All(state, ManagedUserRecord.User, user.Name)];

    private ManagedUserRecord Last => _records[0];

    private bool IsNew => Last[0] == ManagedUserRecord.None;

    private string StoredHash => _stored is null ? ManagedUserRecord.None : Encoding.ASCII.GetString(_stored.PasswordHash);

    private IEnumerable<string> NewHashes => _stored is null ? [] : ManagedUserRecord.NewHashesOf(state, _stored);

    private IReadOnlyList<KeyPermission> Granted => _role?.Permissions ?? [];

    private IEnumerable<KeyPermission> Missing => user.Permissions.Where(p => !Granted.Any(g => g.Kind == p.Kind && g.IsAbout(p.Key, p.RangeEnd)));

    private IEnumerable<KeyPermission> Surplus => Granted.Where(g => !user.Permissions.Any(p => p.IsAbout(g.Key, g.RangeEnd)));

    /// <summary>Records where the work begins, so that an interrupted creation does not look like a revocation.</summary>
    public IEnumerable<AuthChange> FirstSteps()
    {
        if (_records is [] && _role is null)
            return [Record(ManagedUserRecord.None, ManagedUserRecord.None).Add];

        if (_records is [])
            return [AdoptUnrecordedUser()];

        // A new password brings a deleted user back, but not its previous password.
        return _stored is null && !IsNew && !hashes.Matches(Last[0], user.Password)
            ? [Record([ManagedUserRecord.None, hashes.Of(user.PreviousPassword), .. Last.Values.Skip(2)]).Add with { Restores = "the deleted user" }]
            : [];
    }

    /// <summary>The changes, and then their record. Empty if another member has removed the user since the <see cref="FirstSteps"/>.</summary>
    public IEnumerable<AuthChange> Steps() => _records is [] ? [] : RoleSteps().Concat(PasswordSteps()).Concat(LastSteps());

    public IEnumerable<UserDifference> Differences()
    {
        (bool Differs, Kind Kind)[] checks =
        [
            (_stored is null, Kind.UserMissing),
            (_stored is not null && !Works(user.Password), Kind.PasswordDiffers),
            (user.PreviousPassword is not null && NewHashes.Any() && !Works(user.PreviousPassword), Kind.PreviousPasswordDiffers),
            (_role is null, Kind.RoleMissing),
            (!state.HasRole(user.Name, user.Role), Kind.RoleNotGranted),
        ];
        return
        [
            .. checks.Where(static check => check.Differs)
                .Select(check => new UserDifference { User = user.Name, Kind = check.Kind, NoPassword = user.Password == ManagedUser.NoPassword }),
            .. Missing.Select(p => new UserDifference { User = user.Name, Kind = Kind.PermissionMissing, Permission = AuthRecords.Message(p) }),
            .. Surplus.Select(p => new UserDifference { User = user.Name, Kind = Kind.PermissionUndeclared, Permission = AuthRecords.Message(p) }),
        ];
    }

    public static string[] DigestsOf(IEnumerable<KeyPermission> grants) => [.. grants.Select(DigestOf).Order(StringComparer.Ordinal)];

    private static string DigestOf(KeyPermission grant) => Base64Url.EncodeToString(SHA256.HashData([(byte)grant.Kind, .. grant.Key]).AsSpan(0, 9));

    /// <summary>
    /// Returns the first record of a user whose role is stored without one, as in the data of releases up to 0.2.0. Only a previous
    /// password that still works proves that the declared one is new.
    /// </summary>
    private AuthChange AdoptUnrecordedUser()
    {
        string password = hashes.Of(Works(user.PreviousPassword) ? user.PreviousPassword : user.Password);
        ManagedUserRecord found = Record([password, hashes.Of(user.PreviousPassword), .. DigestsOf(user.Permissions.Except(Missing))]);
        string prefixes = string.Join(", ", Missing.Select(static grant => Encoding.UTF8.GetString(grant.Key)));
        return found.Add with { Restores = prefixes.Length > 0 ? $"its permissions for {prefixes}" : null };
    }

    private ManagedUserRecord Record(params string[] values) => new(ManagedUserRecord.User, user.Name, state.Revision, values);

    private bool Works(Secret? password) => password is not null && NewHashes.Prepend(StoredHash).Any(hash => hashes.Matches(hash, password));

    private IEnumerable<AuthChange> RoleSteps()
    {
        // A grant replaces the one for the same keys, so it also takes undeclared write access away.
        bool NarrowsGrant(KeyPermission p) => p.Kind == PermissionKind.Read && Granted.Any(g => g.IsAbout(p.Key, p.RangeEnd));
        KeyPermission[] grants = [.. Missing.Where(p => !Last.Values.Contains(DigestOf(p)) || NarrowsGrant(p))];
        if (_role is null && (IsNew || grants.Length > 0))
            yield return new(RaftCommandKind.AuthRoleAdd, new AuthRoleAddRequest { Name = user.Role });

        // Grants come first: if a prefix is replaced by a wider one, the watches below it must not end in between.
        foreach (KeyPermission grant in grants)
        {
            yield return new(
                RaftCommandKind.AuthRoleGrantPermission, new AuthRoleGrantPermissionRequest { Name = user.Role, Perm = AuthRecords.Message(grant) });
        }

        foreach (KeyPermission surplus in Surplus)
        {
            yield return new(RaftCommandKind.AuthRoleRevokePermission, new AuthRoleRevokePermissionRequest
            {
                Role = user.Role,
                Key = ByteString.CopyFrom(surplus.Key),
                RangeEnd = ByteString.CopyFrom(surplus.RangeEnd),
            });
        }
    }

    /// <summary>
    /// During an overlap, the previous password is the stored one. So running clients keep their tokens, also at members that run etcd.
    /// </summary>
    private IEnumerable<AuthChange> PasswordSteps()
    {
        bool isPasswordNew = !hashes.Matches(Last[0], user.Password);
        bool isPreviousNew = !hashes.Matches(Last[1], user.PreviousPassword);
        if (!isPasswordNew && !(isPreviousNew && (Works(user.Password) || Works(user.PreviousPassword))))
            return [];

        // With a new password, a previous password that does not work may have been revoked. If only the previous password is new,
        // it had been left out by mistake.
        if (user.PreviousPassword is { } previous && (Works(previous) || (isPreviousNew && (IsNew || !isPasswordNew))))
        {
            if (hashes.Matches(StoredHash, previous) && NewHashes.All(hash => hashes.Matches(hash, user.Password)))
                return NewHashes.Any() ? [] : [Beside(StoredHash)];

            string fresh = hashes.Make(previous);
            return [Beside(fresh), Store(fresh) with { Restores = IsNew || Works(previous) ? null : "its previous password" }];
        }

        // The previous password may also be mistyped, which must not lock out the running instances.
        if (user.PreviousPassword is not null && isPreviousNew && _stored is not null)
            return Works(user.Password) ? [] : [Beside(StoredHash)];

        // A rolled-back deployment looks like a new password, but may declare one that root has replaced.
        string? restored = _stored is null || user.Password == ManagedUser.NoPassword || Works(user.Password) ? null
            : "the declared password, in place of the current one";
        return hashes.Matches(StoredHash, user.Password) && !NewHashes.Any() ? [] : [Store(hashes.Make(user.Password)) with { Restores = restored }];
    }

    private AuthChange Beside(string stored) =>
        new ManagedUserRecord(ManagedUserRecord.Overlap, user.Name, state.Revision, stored, hashes.Of(user.Password)).Add;

    private AuthChange Store(string hash)
    {
        string encoded = Convert.ToBase64String(Encoding.ASCII.GetBytes(hash));
        return _stored is null
            ? new(RaftCommandKind.AuthUserAdd, new AuthUserAddRequest { Name = user.Name, HashedPassword = encoded })
            : new(RaftCommandKind.AuthUserChangePassword, new AuthUserChangePasswordRequest { Name = user.Name, HashedPassword = encoded });
    }

    private IEnumerable<AuthChange> LastSteps()
    {
        if (IsNew && !state.HasRole(user.Name, user.Role))
            yield return new(RaftCommandKind.AuthUserGrantRole, new AuthUserGrantRoleRequest { User = user.Name, Role = user.Role });

        string[] grants = DigestsOf(user.Permissions);
        bool hasSamePasswords = hashes.Matches(Last[0], user.Password) && hashes.Matches(Last[1], user.PreviousPassword);
        bool isRecorded = hasSamePasswords && Last.Values.Skip(2).SequenceEqual(grants);
        if (!isRecorded)
            yield return Record([hashes.Of(user.Password), hashes.Of(user.PreviousPassword), .. grants]).Add;

        // With a previous password, an overlap that looks ended may be one that another member is about to begin.
        IEnumerable<ManagedUserRecord> overlaps = user.PreviousPassword is null
            ? ManagedUserRecord.All(state, ManagedUserRecord.Overlap, user.Name)
            : [];
        foreach (ManagedUserRecord old in _records.Skip(isRecorded ? 1 : 0).Concat(overlaps))
            yield return old.Remove;
    }
}
