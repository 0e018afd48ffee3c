using Etcd.Server.Auth;

namespace Etcd.Server.Watch;

/// <summary>Identifies a stream's user, and learns when that user loses access. The hub calls it under its lock, so it must not block.</summary>
internal interface IWatchAccess
{
    /// <summary>The call's user, and the auth revision at which it was identified.</summary>
    AuthInfo User { get; }

    /// <summary>Watches were canceled, because the user has lost the permission.</summary>
    void OnDenied();

    /// <summary>The stream was closed, because its client must sign in again. The call must end.</summary>
    void OnSignedOut();
}
