using System.Globalization;
using System.Text.Json.Nodes;

namespace Etcd.Browser.Settings.Flags;

public enum FilterKind
{
    Other,
    Percentage,
    Targeting,
    TimeWindow,
}

/// <summary>A filter of a flag. Each property reads and writes only its own parameter, so all others stay as they are.</summary>
public sealed class FlagFilter(JsonNode node, bool isMicrosoftSchema)
{
    private const string DefaultPercentagePath = "Audience:DefaultRolloutPercentage";
    private const string GroupsPath = "Audience:Groups";

    public string Name => Nodes.TextOf(Nodes.Find(node, "Name")) ?? "";

    // The library also accepts the last part of a filter's alias.
    public FilterKind Kind => Enum.GetValues<FilterKind>().FirstOrDefault(kind =>
        Name.Equals($"{kind}", StringComparison.OrdinalIgnoreCase) || Name.Equals($"Microsoft.{kind}", StringComparison.OrdinalIgnoreCase));

    public double? Percentage { get => NumberOf(Get("Value")); set => Set("Value", value); }

    /// <summary>The start of a time window in UTC.</summary>
    public DateTime? Start { get => TimeOf("Start"); set => SetTime("Start", value); }

    /// <summary>The end of a time window in UTC.</summary>
    public DateTime? End { get => TimeOf("End"); set => SetTime("End", value); }

    public bool Recurs => Get("Recurrence") is JsonObject;

    public double? DefaultPercentage { get => NumberOf(Get(DefaultPercentagePath)); set => Set(DefaultPercentagePath, value ?? 0); }

    /// <summary>One name per line, like the exclusions.</summary>
    public string Users { get => LinesOf("Audience:Users"); set => SetLines("Audience:Users", value); }

    public string ExcludedUsers { get => LinesOf("Audience:Exclusion:Users"); set => SetLines("Audience:Exclusion:Users", value); }

    public string ExcludedGroups { get => LinesOf("Audience:Exclusion:Groups"); set => SetLines("Audience:Exclusion:Groups", value); }

    public IReadOnlyList<TargetedGroup> Groups => [.. Nodes.ItemsOf(Get(GroupsPath)).OfType<JsonObject>().Select(static group => new TargetedGroup(group))];

    /// <summary>Why the library would throw on this filter or never match it; null if the filter is valid.</summary>
    public string? Problem => Kind switch
    {
        FilterKind.Percentage when Percentage is not (>= 0 and <= 100) => "The percentage must be from 0 to 100.",
        FilterKind.Percentage when Percentage % 1 != 0 => "The percentage must be a whole number. Targeting accepts fractions.",
        FilterKind.TimeWindow when Start is null && End is null => "A time window needs a start or an end.",
        FilterKind.TimeWindow when Recurs && (Start is null || End is null) => "A recurring time window needs a start and an end.",
        FilterKind.TimeWindow when Start >= End => "A time window must end after its start.",
        FilterKind.Targeting when Groups.Any(static group => group.Name == "") => "Each targeted group needs a name.",
        FilterKind.Targeting when Groups.Select(static group => group.Percentage).Append(DefaultPercentage).Any(static p => p is < 0 or > 100) =>
            "The percentages of targeting must be from 0 to 100.",
        _ => null,
    };

    /// <summary>A few words for the table. They name no user, and no parameter of an unknown filter, which may be a secret.</summary>
    public string Summary => Kind switch
    {
        FilterKind.Percentage => string.Create(CultureInfo.InvariantCulture, $"{Percentage}% of checks"),
        FilterKind.TimeWindow => $"{Show("from", Start)}{Show("until", End)}UTC{(Recurs ? ", recurring" : "")}",
        FilterKind.Targeting => string.Join(", ", new[]
        {
            Count(Lines(Users).Length, "user"),
            Count(Groups.Count, "group"),
            string.Create(CultureInfo.InvariantCulture, $"{DefaultPercentage ?? 0}% of all users"),
            Count(Lines(ExcludedUsers).Length + Lines(ExcludedGroups).Length, "exclusion"),
        }.OfType<string>()),
        _ => $"filter {Name}",
    };

    internal JsonNode Node => node;

    private string Parameters => isMicrosoftSchema ? "parameters" : "Parameters";

    public void AddGroup() =>
        SetGroups([.. Groups, new(Nodes.NewObject()) { Name = "", Percentage = 100 }]);

    public void Remove(TargetedGroup group) => SetGroups(Groups.Where(other => other.Node != group.Node));

    internal static FlagFilter Create(FilterKind kind, bool isMicrosoftSchema)
    {
        JsonObject created = Nodes.NewObject();
        created[isMicrosoftSchema ? "name" : "Name"] = $"Microsoft.{kind}";
        var filter = new FlagFilter(created, isMicrosoftSchema);
        if (kind == FilterKind.Percentage)
            filter.Percentage = 50;
        else if (kind == FilterKind.Targeting)
            filter.DefaultPercentage = 0;
        return filter;
    }

    internal static double? NumberOf(JsonNode? value) =>
        double.TryParse(Nodes.TextOf(value), NumberStyles.Float, CultureInfo.InvariantCulture, out double number) && double.IsFinite(number) ? number : null;

    private static string Show(string word, DateTime? time) => time is null ? "" : string.Create(CultureInfo.InvariantCulture, $"{word} {time:yyyy-MM-dd HH:mm} ");

    private static string? Count(int count, string noun) => count == 0 ? null : $"{count} {noun}{(count == 1 ? "" : "s")}";

    private static string[] Lines(string text) => text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private JsonNode? Get(string path) => Nodes.Find(node, $"{Parameters}:{path}");

    private void Set(string path, JsonNode? value) => Nodes.Set((JsonObject)node, $"{Parameters}:{path}", value);

    private void SetGroups(IEnumerable<TargetedGroup> groups) => Set(GroupsPath, new JsonArray([.. groups.Select(static group => group.Node.DeepClone())]));

    private DateTime? TimeOf(string name) => StoredTimeOf(name)?.UtcDateTime;

    private DateTimeOffset? StoredTimeOf(string name) =>
        DateTimeOffset.TryParse(Nodes.TextOf(Get(name)), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time) ? time : null;

    // The weekdays of a recurrence are those of its start's offset, so the offset stays, also while one of the times is empty.
    private void SetTime(string name, DateTime? utc)
    {
        TimeSpan offset = (StoredTimeOf(name) ?? StoredTimeOf(name == "Start" ? "End" : "Start"))?.Offset ?? TimeSpan.Zero;
        Set(name, utc is not { } time ? null
            : offset == TimeSpan.Zero || time.Year is 1 or 9999 ? time.ToString("R")
            : new DateTimeOffset(time.Ticks, TimeSpan.Zero).ToOffset(offset).ToString("yyyy-MM-ddTHH:mm:sszzz", CultureInfo.InvariantCulture));
    }

    private string LinesOf(string path) => string.Join('\n', Nodes.ItemsOf(Get(path)).Select(Nodes.TextOf));

    private void SetLines(string path, string text) =>
        Set(path, Lines(text) is [_, ..] lines ? new JsonArray([.. lines.Select(static line => (JsonNode)line)]) : null);
}

/// <summary>A group of a targeting filter, and the share of its users that get the feature.</summary>
public sealed class TargetedGroup(JsonObject node)
{
    public string Name { get => Nodes.TextOf(node[nameof(Name)]) ?? ""; set => node[nameof(Name)] = value.Trim(); }

    public double? Percentage { get => FlagFilter.NumberOf(node["RolloutPercentage"]); set => node["RolloutPercentage"] = value ?? 0; }

    internal JsonObject Node => node;
}
