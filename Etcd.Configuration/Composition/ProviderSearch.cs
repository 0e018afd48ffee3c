using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Composition;

/// <summary>
/// Finds this package's providers in a configuration. Other sources may wrap them, for example to resolve placeholders, and
/// there is no common way to unwrap those. So each source is asked for a name that does not exist, and every etcd provider that
/// this read reaches records itself.
/// </summary>
internal static class ProviderSearch
{
    private const string Name = "Etcd.Configuration.ProviderSearch";

    [ThreadStatic]
    private static List<IConfigurationProvider>? _found;

    /// <summary>Lists them in the order of their sources.</summary>
    public static IEnumerable<T> Find<T>(IConfiguration configuration) =>
        configuration is IConfigurationRoot root ? root.Providers.SelectMany(In).OfType<T>().Distinct() : [];

    /// <summary>
    /// Records the provider if the current read is a search, and returns true in that case. A provider calls this for each read.
    /// </summary>
    public static bool TryRecord(IConfigurationProvider provider)
    {
        _found?.Insert(0, provider);
        return _found is not null;
    }

    private static IEnumerable<IConfigurationProvider> In(IConfigurationProvider provider)
    {
        (List<IConfigurationProvider>? outer, _found) = (_found, []);
        try
        {
            provider.TryGet(Name, out _);
            return _found;
        }
        catch (Exception)
        {
            // Another source may refuse unknown names, or be disposed of.
            return _found;
        }
        finally
        {
            _found = outer;
        }
    }
}
