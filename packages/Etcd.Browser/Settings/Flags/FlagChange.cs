using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Configuration.Mapping;

namespace Etcd.Browser.Settings.Flags;

/// <summary>A summary of the combined changes to a feature flag's keys.</summary>
/// <param name="Name">The flag's name.</param>
/// <param name="Before">Its summary before; null if it is added or unknown.</param>
/// <param name="After">Its summary after; null if it is deleted or unknown.</param>
internal sealed partial record FlagChange(string Name, string? Before, string? After)
{
    // config/FeatureManagement/Beta, config/feature_management/feature_flags/0, or flags/Beta before its filters.
    [GeneratedRegex(
        "^(.*?/)?(FeatureManagement|(?<list>feature_management/feature_flags))/[^/]+|^.+?(?=/(EnabledFor|conditions/client_filters)(/|$))",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex FlagKey { get; }

    /// <summary>Groups the changes of each flag under the flag's key. Any other change is alone under its own key.</summary>
    public static IEnumerable<IGrouping<string, EtcdSettingChange>> Group(IReadOnlyList<EtcdSettingChange> changes)
    {
        string[] flags = [.. changes.Select(static change => FlagKey.Match(change.Key).Value).Where(static key => key != "").Distinct()];
        return changes.GroupBy(change => Array.Find(flags, flag => IsPartOf(flag, change.Key)) ?? change.Key);
    }

    /// <summary>Reads the flag's unchanged keys at a revision, since the changed ones alone tell neither its name nor its state.</summary>
    public static async Task<FlagChange> ReadAsync(
        IEtcdClient client, IGrouping<string, EtcdSettingChange> flag, long revision, CancellationToken cancellationToken)
    {
        bool isListed = FlagKey.Match(flag.Key).Groups["list"].Success;
        string name = KeyPath.ToName(flag.Key.Split('/')[^1]);
        List<EtcdSettingChange> keys = [.. flag];
        try
        {
            await foreach (EtcdKeyValue item in client.Kv.ListAsync(EtcdRange.Prefix(flag.Key), new() { Revision = revision }, cancellationToken))
                keys.Add(new(item.Key.ToString(), item.Value.ToString(), item.Value.ToString()));
        }
        catch (EtcdException)
        {
            // Usually the revision is compacted. The keys' own diffs remain.
            return new(name, null, null);
        }

        JsonNode? before = NodeOf(static key => key.OldValue), after = NodeOf(static key => key.NewValue);
        string[] ids = [.. new[] { before, after }.Select(static node => Nodes.TextOf(Nodes.Find(node, "id"))).OfType<string>().Distinct()];
        return new(isListed && ids.Length > 0 ? string.Join(" → ", ids) : name, SummaryOf(before), SummaryOf(after));

        string? SummaryOf(JsonNode? node) => node is null ? null
            : StoredFlag.Defines(node) ? new FlagDefinition(node, isListed).Summary
            : "Not a complete flag";

        JsonNode? NodeOf(Func<EtcdSettingChange, string?> side)
        {
            KeyValuePair<string, string?>[] settings =
            [
                .. from key in keys.DistinctBy(static key => key.Key)
                   where IsPartOf(flag.Key, key.Key) && side(key) is not null
                   select KeyValuePair.Create(KeyPath.ToName(key.Key[flag.Key.Length..]), side(key)?.TrimEnd('\r', '\n')),
            ];
            // A true or false bypasses the filters beside it.
            string? own = Array.Find(settings, static setting => setting.Key == "").Value;
            return Nodes.SwitchOf(own) is not null ? own
                : own is not null && settings.Length == 1 ? Nodes.Parse(own) ?? own
                : Nodes.Build(settings, "");
        }
    }

    private static bool IsPartOf(string flag, string key) =>
        key.StartsWith(flag, StringComparison.Ordinal) && (key.Length == flag.Length || key[flag.Length] == '/');
}
