using System.Globalization;

namespace Etcd.Configuration.Reading;

/// <summary>The store was replaced: wiped, restored from a backup, or swapped for another cluster.</summary>
internal sealed class StoreReplacedException : Exception
{
    private StoreReplacedException(string message)
        : base(message)
    {
    }

    /// <summary>The store's revision is lower than before.</summary>
    public static StoreReplacedException GoneBack(long known, long found) => new(string.Create(
        CultureInfo.InvariantCulture, $"etcd went back from revision {known} to {found}: its data was replaced."));

    /// <summary>The store's content at a known revision has changed.</summary>
    public static StoreReplacedException Different(long revision) => new(string.Create(
        CultureInfo.InvariantCulture, $"etcd has different data at revision {revision} than before: its data was replaced."));

    /// <summary>Another cluster responded.</summary>
    public static StoreReplacedException ByAnotherCluster(ulong known, ulong found) => new(string.Create(
        CultureInfo.InvariantCulture, $"Cluster {found:x} responded instead of cluster {known:x}."));
}
