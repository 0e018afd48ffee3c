using System.Collections.Concurrent;
using Etcd.Protocol.Errors;
using Etcd.Server.Auth;

namespace Etcd.Server.Watch;

/// <content>
/// Ends the watches of users who lose access. A change is queued before any later write commits, and the hub takes the queue before it advances
/// to that write. So no event needs a check, and none is delivered that was committed after the change.
/// </content>
internal sealed partial class WatchHub
{
    private readonly ConcurrentQueue<AuthSnapshot> _authChanges = new();
    private AuthSnapshot _auth = AuthSnapshot.Initial;

    /// <summary>Apply thread: users or permissions are about to change.</summary>
    public void OnAuthChanging(AuthSnapshot next)
    {
        _authChanges.Enqueue(next);
        // During a replay at startup, the hub does not run yet, and the states must not pile up.
        if (!_inbox.HasListeners && _turn.TryEnter())
        {
            if (_streams.Count == 0)
                TakeAuthChanges();

            _turn.Exit();
        }

        if (!_authChanges.IsEmpty)
            Signal();
    }

    private void TakeAuthChanges()
    {
        while (_authChanges.TryDequeue(out AuthSnapshot? next))
        {
            (AuthSnapshot before, _auth) = (_auth, next);
            if (!next.IsEnabled)
                continue;

            foreach (WatchStream stream in _streams.ToArray())
            {
                if (stream.Access is { } access)
                    Review(stream, access, before);
            }
        }
    }

    private void Review(WatchStream stream, IWatchAccess access, AuthSnapshot before)
    {
        AuthUser? user = _auth.Users.GetValueOrDefault(access.User.Username);
        if (before.IsEnabled && ReferenceEquals(user, before.Users.GetValueOrDefault(access.User.Username)))
            return;

        // The client may have the new password, or one that it has not needed so far.
        if (user is null ? !before.IsEnabled : !_auth.HasSamePassword(access.User))
        {
            SignOut(stream);
            return;
        }

        Watcher[] denied = [.. stream.Watchers.Values.Where(w => w.State != WatcherState.Compacted && !MayRead(stream, w.Key, w.End))];
        foreach (Watcher watcher in denied)
        {
            Remove(watcher);
            stream.Respond(new WatchBatch(watcher.Id, revision: 0) { Canceled = true, CancelReason = EtcdErrors.PermissionDenied.StatusText });
        }

        if (denied.Length > 0)
            access.OnDenied();
    }

    private bool IsSignedIn(WatchStream stream) => !_auth.IsEnabled || stream.Access is not { } access || _auth.HasSamePassword(access.User);

    private bool MayRead(WatchStream stream, byte[] key, KeyRangeEnd end) => !_auth.IsEnabled || stream.Access is not { } access
        || (_auth.Users.TryGetValue(access.User.Username, out AuthUser? user) && user.May(KeyAccess.Read, key, end.ToRequest()));

    private void SignOut(WatchStream stream)
    {
        Close(stream);
        stream.Access!.OnSignedOut();
    }
}
