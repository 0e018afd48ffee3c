using Microsoft.Extensions.Configuration;

namespace AppHost.Arguments;

/// <summary>Finds the keys in the section <c>Etcd</c> that the AppHost does not read.</summary>
internal static class UnknownSettings
{
    private static readonly HashSet<string> s_known = new(
        [
            "Archive", "Executable", "Image", "PersistentVolumes", "Plaintext", "Tls", "Browser:Image", "Browser:Url",
            .. typeof(EtcdSingleSignOn).GetProperties().Select(static property => $"Browser:SignOn:{property.Name}"),
            .. typeof(EtcdUserGroup).GetProperties().Select(static property => $"Browser:SignOn:Groups:{property.Name}"),
        ],
        StringComparer.OrdinalIgnoreCase);

    public static IEnumerable<string> Warnings(IConfiguration configuration) =>
        from pair in configuration.GetSection("Etcd").AsEnumerable(makePathsRelative: true)
        let withoutIndexes = string.Join(':', pair.Key.Split(':').Where(static part => !part.All(char.IsAsciiDigit)))
        where !string.IsNullOrEmpty(pair.Value) && !s_known.Contains(withoutIndexes)
        orderby pair.Key
        select $"Warning: the setting Etcd:{pair.Key} is unknown, and is ignored.";
}
