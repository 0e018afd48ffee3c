using Etcd.Server.Auth;

namespace Etcd.Server.Api.Authentication;

/// <content>Supports clusters in which a member still runs release 0.3.0.</content>
internal sealed partial class CallerAuth
{
    /// <summary>That release refuses a token that carries a choice of user. So the choice is omitted for the default, the first rule's user.</summary>
    private static bool OmitsChoice(ExternalIdentity identity, string user) => identity.User == user;
}
