namespace Etcd.Configuration.Mapping;

/// <summary>Derives a value's format from the key's extension.</summary>
internal static class KeyExtension
{
    private static readonly (string End, EtcdValueFormat Format)[] Known =
        [(".json", EtcdValueFormat.Json), (".yaml", EtcdValueFormat.Yaml), (".yml", EtcdValueFormat.Yaml)];

    public static EtcdValueFormat FormatOf(string key) => ExtensionOf(key).Format;

    public static string Remove(string key) => key[..^ExtensionOf(key).End.Length];

    private static (string End, EtcdValueFormat Format) ExtensionOf(string key)
    {
        foreach ((string End, EtcdValueFormat Format) known in Known)
        {
            if (key.EndsWith(known.End, StringComparison.OrdinalIgnoreCase))
                return known;
        }

        return ("", EtcdValueFormat.Raw);
    }
}
