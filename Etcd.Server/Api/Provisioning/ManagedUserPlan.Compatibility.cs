using System.Text;

namespace Etcd.Server.Api.Provisioning;

/// <content>Supports managed users that a release up to 0.2.0 created without a record.</content>
internal sealed partial class ManagedUserPlan
{
    /// <summary>Returns the user's first record. Only a previous password that still works proves that the declared one is new.</summary>
    private AuthChange AdoptUnrecordedUser()
    {
        string password = hashes.Of(Works(user.PreviousPassword) ? user.PreviousPassword : user.Password);
        ManagedUserRecord found = Record([password, hashes.Of(user.PreviousPassword), .. DigestsOf(user.Permissions.Except(Missing))]);
        string prefixes = string.Join(", ", Missing.Select(static grant => Encoding.UTF8.GetString(grant.Key)));
        return found.Add with { Restores = prefixes.Length > 0 ? $"its permissions for {prefixes}" : null };
    }
}
