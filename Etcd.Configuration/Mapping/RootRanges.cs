using Etcd.Client;

namespace Etcd.Configuration.Mapping;

/// <summary>The ranges to read and watch for a list of selections.</summary>
internal static class RootRanges
{
    /// <summary>
    /// Returns the ranges that are not contained in another one, so that <c>config/</c> and <c>config/Orders/</c> share a watch. With a single range,
    /// a change is enough to get from one revision to the next.
    /// </summary>
    public static EtcdRange[] Of(IReadOnlyList<SettingNameMapper> selections)
    {
        // Of equal ranges, the first one stays.
        SettingNameMapper[] outermost =
            [.. selections.Where((s, i) => !selections.Where((other, j) => other.Covers(s) && (other.Range != s.Range || j < i)).Any())];
        return Array.ConvertAll(outermost, static s => s.Range);
    }
}
