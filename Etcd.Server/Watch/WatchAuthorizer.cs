using System.Collections.Concurrent;
using Etcd.Protocol.Errors;
using Etcd.Server.Auth;

namespace Etcd.Server.Watch;

/// <summary>
/// Checks the permissions of new watches, and ends the watches of users who lose access. Members are guarded by the hub's lock unless they
/// say otherwise.
/// </summary>
/// <remarks>
/// An auth change is queued before any later write commits, and the hub applies the queue before it advances to that write. So no event
/// needs a check of its own, and a user never receives an event that was committed after the change.
/// </remarks>
internal sealed class WatchAuthorizer(StreamRegistry streams)
{
    private readonly ConcurrentQueue<AuthSnapshot> _changes = new();
    private AuthSnapshot _auth = AuthSnapshot.Initial;

    /// <summary>Whether changes wait for <see cref="ApplyChanges"/>. Any thread.</summary>
    public bool HasChanges => !_changes.IsEmpty;

    /// <summary>Queues a change of users or permissions. Called on the apply thread.</summary>
    public void Enqueue(AuthSnapshot next) => _changes.Enqueue(next);

    /// <summary>Applies the queued changes in order, and checks every stream against each.</summary>
    public void ApplyChanges()
    {
        while (_changes.TryDequeue(out AuthSnapshot? next))
        {
            (AuthSnapshot before, _auth) = (_auth, next);
            if (!next.IsEnabled)
                continue;

            foreach (WatchStream stream in streams.WithWatchers.ToArray())
            {
                if (stream.Access is { } access)
                    Recheck(stream, access, before);
            }
        }
    }

    /// <summary>Whether the credentials with which the stream was opened are still valid.</summary>
    public bool IsSignedIn(WatchStream stream) => !_auth.IsEnabled || stream.Access is not { } access || _auth.HasSamePassword(access.User);

    public bool MayRead(WatchStream stream, byte[] key, KeyRangeEnd end) => !_auth.IsEnabled || stream.Access is not { } access
        || (_auth.Users.TryGetValue(access.User.Username, out AuthUser? user) && user.May(KeyAccess.Read, key, end.ToRequest()));

    /// <summary>Closes a stream whose client must sign in again.</summary>
    public void SignOut(WatchStream stream)
    {
        streams.Close(stream);
        stream.Access!.OnSignedOut();
    }

    private void Recheck(WatchStream stream, IWatchAccess access, AuthSnapshot before)
    {
        AuthUser? user = _auth.Users.GetValueOrDefault(access.User.Username);
        if (before.IsEnabled && ReferenceEquals(user, before.Users.GetValueOrDefault(access.User.Username)))
            return;

        // Signing in again can succeed: the client may have the new password, or credentials that it did not need while auth was off.
        if (user is null ? !before.IsEnabled : !_auth.HasSamePassword(access.User))
        {
            SignOut(stream);
            return;
        }

        Watcher[] denied = [.. stream.Watchers.Values.Where(w => w.State != WatcherState.Compacted && !MayRead(stream, w.Key, w.End))];
        foreach (Watcher watcher in denied)
        {
            streams.RemoveWatcher(watcher);
            stream.Respond(new WatchBatch(watcher.Id, revision: 0) { Canceled = true, CancelReason = EtcdErrors.PermissionDenied.StatusText });
        }

        if (denied.Length > 0)
            access.OnDenied();
    }
}
