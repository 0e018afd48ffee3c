using Etcd.Browser.Keys;
using Etcd.Client;

namespace Etcd.Browser.Values;

/// <summary>The newest known state of a key. Reads, writes and watch events update it, in whatever order they arrive.</summary>
internal sealed class NewestItem(EtcdKey key)
{
    /// <summary>A store revision at which the key had this state.</summary>
    public long Revision { get; private set; }

    /// <summary>The key; null if it does not exist.</summary>
    public EtcdKeyValue? Item { get; private set; }

    /// <summary>Applies a response, unless a newer state is already known.</summary>
    /// <param name="revision">The store revision of the response.</param>
    /// <param name="item">The key; null if it did not exist then.</param>
    public void Take(long revision, EtcdKeyValue? item)
    {
        if (revision > Revision)
            (Revision, Item) = (revision, item);
    }

    /// <summary>Applies changes, ignoring those of other keys.</summary>
    public void Take(IReadOnlyList<Change> changes)
    {
        foreach (Change change in changes)
        {
            foreach (EtcdWatchEvent one in change.Events.Where(e => e.Key == key))
                Take(change.Revision, one.Type == EtcdEventType.Delete ? null : one.KeyValue);
        }
    }
}
