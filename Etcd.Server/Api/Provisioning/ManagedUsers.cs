using System.Security.Cryptography;
using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Usagepb;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Api.Provisioning;

/// <summary>
/// Applies --managed-users if it differs from what this member last started with. So a restart undoes neither an administrator's change nor
/// another member's newer declaration. Each step follows from the replicated state: all members may do this at once, and any of them continues
/// after a crash. Each user is handled once, so members with different flags do not keep undoing each other's changes.
/// </summary>
internal sealed class ManagedUsers(string member, IReadOnlyList<ManagedUser> users, CallerAuth auth, ILogger logger)
{
    // Beyond this, the oldest records belong to members that are gone.
    private const int MemberRecordsMax = 16;

    private readonly PasswordHashCache _hashes = new(auth.Options.PasswordCost);

    // A quick hash of passwords, which is only stored under bcrypt.
    private readonly Secret _declaration = new(Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', users
        .OrderBy(static user => user.Name, StringComparer.Ordinal)
        .SelectMany(static user => new[] { user.Name, user.Password.Value, user.PreviousPassword?.Value, string.Concat(ManagedUserPlan.DigestsOf(user.Permissions)) }))))));

    /// <summary>Whether another member has applied a different declaration since. It blocks the thread.</summary>
    public bool IsSuperseded => ManagedUserRecord.All(auth.Current, ManagedUserRecord.Member).FirstOrDefault() is { } newest && !IsThisDeclaration(newest);

    /// <summary>Completes once all changes are applied. The member must have caught up.</summary>
    public async Task ProvisionAsync(StartupProposals proposals, CancellationToken stopping)
    {
        ManagedUserRecord[] members = [.. ManagedUserRecord.All(auth.Current, ManagedUserRecord.Member)];
        ManagedUserRecord? own = members.FirstOrDefault(record => record.Name == member);
        if (own is null && members.FirstOrDefault(IsThisDeclaration) is { } same)
        {
            // Another member has already applied this declaration, so only record it for this member.
            await ApplyAsync("", state => RecordSteps(state, same with { Name = member }));
        }
        else if (own is null || !IsThisDeclaration(own))
        {
            // If the work is interrupted, a return to the old declaration must count as a change too. Each entry makes clients sign in again,
            // so members that only follow another leave this out.
            if (IsSuperseded)
                await ApplyAsync("", state => RecordSteps(state, new(ManagedUserRecord.Member, member, state.Revision, ManagedUserRecord.None)));

            foreach (string name in Undeclared(auth.Current))
                await ApplyAsync(name, state => RemovalSteps(state, name));

            foreach (ManagedUser user in users)
            {
                if (auth.Current.Users.GetValueOrDefault(user.Name) is { Roles.Count: > 0 } adopted && !adopted.Roles.Contains(user.Role))
                    AuthLogMessages.OtherRolesKept(logger, user.Name, string.Join(", ", adopted.Roles));

                await ApplyAsync(user.Name, state => new ManagedUserPlan(user, state, _hashes).FirstSteps());
                await ApplyAsync(user.Name, state => new ManagedUserPlan(user, state, _hashes).Steps());
            }

            await ApplyAsync("", state => RecordSteps(state, new(ManagedUserRecord.Member, member, state.Revision, _hashes.Of(_declaration))));
        }

        foreach (UserDifference difference in Differences())
            AuthLogMessages.ManagedUserDiffers(logger, difference.User, difference.Kind.ToString());

        async Task ApplyAsync(string user, Func<AuthSnapshot, IEnumerable<AuthChange>> plan)
        {
            Queue<AuthChange> steps = Plan(auth.Current);
            while (steps.TryDequeue(out AuthChange step))
            {
                // This comes before the proposal, which may commit even if it times out.
                if (step.Restores is { } access)
                    AuthLogMessages.AccessRestored(logger, user, access);

                if (!await proposals.TryAsync(step, new AuthInfo(AuthUser.Root, auth.Current.Revision), stopping))
                    steps = Plan(auth.Current);
                else if (!ManagedUserRecord.IsIn(step.Request))
                    AuthLogMessages.ManagedUserChanged(logger, user, step.Kind);
            }

            Queue<AuthChange> Plan(AuthSnapshot state) => new(state.Roles.ContainsKey(ManagedUserRecord.Role)
                ? plan(state)
                : plan(state).Prepend(new(RaftCommandKind.AuthRoleAdd, new AuthRoleAddRequest { Name = ManagedUserRecord.Role })));
        }
    }

    /// <summary>Where the cluster differs from this member's declaration. It blocks the thread.</summary>
    public IEnumerable<UserDifference> Differences()
    {
        AuthSnapshot state = auth.Current;
        return users.SelectMany(user => new ManagedUserPlan(user, state, _hashes).Differences()).Concat(Undeclared(state).Where(state.Users.ContainsKey)
            .Select(static name => new UserDifference { User = name, Kind = UserDifference.Types.Kind.UserUndeclared }));
    }

    private bool IsThisDeclaration(ManagedUserRecord record) => _hashes.Matches(record[0], _declaration);

    private IEnumerable<string> Undeclared(AuthSnapshot state) => state.Roles.Keys
        .Where(static role => role.StartsWith(ManagedUser.RolePrefix, StringComparison.Ordinal))
        .Select(static role => role[ManagedUser.RolePrefix.Length..])
        .Concat(ManagedUserRecord.All(state, ManagedUserRecord.User).Select(static record => record.Name))
        .Except([AuthUser.Root, .. users.Select(static user => user.Name)]);

    private static IEnumerable<AuthChange> RecordSteps(AuthSnapshot state, ManagedUserRecord record)
    {
        yield return record.Add;
        foreach (ManagedUserRecord old in ManagedUserRecord.All(state, ManagedUserRecord.Member)
            .Where((other, age) => other.Name == record.Name ? other.Revision < record.Revision : age >= MemberRecordsMax))
        {
            yield return old.Remove;
        }
    }

    // The role and the records come last: a crash never leaves a managed user unmarked.
    private static IEnumerable<AuthChange> RemovalSteps(AuthSnapshot state, string user)
    {
        if (state.Users.ContainsKey(user))
            yield return new(RaftCommandKind.AuthUserDelete, new AuthUserDeleteRequest { Name = user });

        if (state.Roles.ContainsKey(ManagedUser.RolePrefix + user))
            yield return new(RaftCommandKind.AuthRoleDelete, new AuthRoleDeleteRequest { Role = ManagedUser.RolePrefix + user });

        foreach (ManagedUserRecord record in ManagedUserRecord.All(state, ManagedUserRecord.Overlap, user).Concat(ManagedUserRecord.All(state, ManagedUserRecord.User, user)))
            yield return record.Remove;
    }
}
