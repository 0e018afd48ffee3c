using System.Text.Json.Nodes;

namespace Etcd.Configuration.Tests.Management;

/// <summary>A random JSON file with lists and flags. It uses few names, so that successive files give the same sections different shapes.</summary>
internal sealed class RandomSettingsFile
{
    private readonly Random _random;
    private readonly List<string> _leaves = [];

    public RandomSettingsFile(Random random)
    {
        _random = random;
        JsonObject root = NewObject("", 0);
        JsonObject named = [];
        JsonArray listed = [];
        foreach (string flag in Some("Alpha", "Beta", "Gamma"))
        {
            Flags.Add(flag);
            if (random.Next(2) == 0)
                listed.Add(new JsonObject { ["id"] = flag, ["enabled"] = NewSwitch(), ["conditions"] = NewConditions() });
            else
                named[flag] = NewFlag();
        }

        WholeSections.AddRange(named.Select(flag => $"FeatureManagement:{flag.Key}"));
        root["FeatureManagement"] = named;
        if (listed.Count > 0)
        {
            WholeSections.Add("feature_management:feature_flags");
            root["feature_management"] = new JsonObject { ["feature_flags"] = listed };
        }

        Json = root.ToJsonString();
    }

    public string Json { get; }

    public List<string> Flags { get; } = [];

    /// <summary>The sections of its lists and flags.</summary>
    public List<string> WholeSections { get; } = [];

    /// <summary>Whether importing the file may change a setting.</summary>
    public bool Mentions(string name) => name.StartsWith("feature", StringComparison.OrdinalIgnoreCase)
        || WholeSections.Concat(_leaves).Any(section => $"{name}:".StartsWith($"{section}:", StringComparison.OrdinalIgnoreCase));

    private IEnumerable<string> Some(params string[] names) =>
        _random.GetItems(names, _random.Next(1, 5)).Distinct(StringComparer.OrdinalIgnoreCase);

    private JsonObject NewObject(string above, int depth) =>
        new(Some("A", "a", "B", "c/d", "0", "1").Select(name => KeyValuePair.Create(name, (JsonNode?)NewValue(above + name, depth + 1))));

    private JsonNode NewValue(string name, int depth)
    {
        switch (_random.Next(depth < 4 ? 3 : 1))
        {
            case 1:
                return NewObject(name + ":", depth);
            case 2:
                WholeSections.Add(name);
                return new JsonArray([.. Enumerable.Range(0, _random.Next(4)).Select(index => NewValue($"{name}:{index}", depth + 1))]);
            default:
                _leaves.Add(name);
                return $"v{_random.Next(100)}";
        }
    }

    private string NewSwitch() => _random.Next(2) == 0 ? "True" : "False";

    private JsonNode NewFlag() => _random.Next(3) switch
    {
        0 => NewSwitch(),
        1 => new JsonObject { ["EnabledFor"] = NewFilters() },
        _ => new JsonObject { ["RequirementType"] = "All", ["EnabledFor"] = NewFilters() },
    };

    private JsonObject NewConditions() => _random.Next(2) == 0 ? [] : new() { ["client_filters"] = NewFilters() };

    // 0 % and 100 % make the evaluation deterministic.
    private JsonArray NewFilters() =>
    [
        .. Enumerable.Range(0, _random.Next(3)).Select(_ =>
            new JsonObject { ["Name"] = "Percentage", ["Parameters"] = new JsonObject { ["Value"] = _random.Next(2) * 100 } }),
    ];
}
