using System.Text.Json.Nodes;

namespace Etcd.Browser.Settings.Flags;

/// <summary>A feature flag in either of Microsoft.FeatureManagement's schemas. It keeps every filter and property that it does not know.</summary>
/// <example>
/// <code language="text">
/// .NET schema        true, or { "RequirementType": "All", "EnabledFor": [{ "Name": "Percentage", "Parameters": { "Value": 50 } }] }
/// Microsoft schema   { "id": "Beta", "enabled": true, "conditions": { "requirement_type": "All", "client_filters": [{ "name": ... }] } }
/// </code>
/// </example>
public sealed class FlagDefinition
{
    private const string Enabled = "enabled";
    private const string EnabledFor = "EnabledFor";
    private const string ClientFilters = "conditions:client_filters";

    private readonly JsonNode? _stored;
    private readonly JsonObject _properties;
    private readonly List<FlagFilter> _filters;
    private readonly bool _wasOn;
    private readonly bool _requiredAll;
    private bool _hasOtherFilters;

    /// <param name="stored">The flag's value.</param>
    /// <param name="isListed">Whether it is in the Microsoft schema's list. The provider accepts that schema under a flag's name too.</param>
    internal FlagDefinition(JsonNode? stored, bool isListed)
    {
        _stored = stored;
        _properties = stored as JsonObject ?? Nodes.NewObject();
        IsMicrosoftSchema = isListed || (!_properties.ContainsKey(EnabledFor) && (_properties.ContainsKey(Enabled) || _properties.ContainsKey("id")));
        string filters = IsMicrosoftSchema || Nodes.SwitchOf(_properties[EnabledFor]) == false ? ClientFilters : EnabledFor;
        _filters = [.. Nodes.ItemsOf(Nodes.Find(_properties, filters)).Select(filter => new FlagFilter(filter, IsMicrosoftSchema))];
        IsOn = _wasOn = Nodes.SwitchOf(stored) ?? Nodes.SwitchOf(_properties[Enabled])
            ?? (!IsMicrosoftSchema && (Nodes.SwitchOf(_properties[EnabledFor]) ?? _filters.Count > 0));
        RequiresAll = _requiredAll = Nodes.TextOf(Nodes.Find(_properties, RequirementPath))?.Trim().ToUpperInvariant() is "ALL" or "1";

        // Beside a new filter, this one would leave the flag on for everyone.
        if (_filters is [var only] && only.Name.ToUpperInvariant() is "ALWAYSON" or "ON")
            _filters.Clear();
    }

    public bool IsMicrosoftSchema { get; }

    public bool IsOn { get; set; }

    /// <summary>Whether all filters must match, rather than any.</summary>
    public bool RequiresAll { get; set; }

    public IReadOnlyList<FlagFilter> Filters => _filters;

    /// <summary>Whether it has variants, whose allocation can override its state.</summary>
    public bool HasVariants => Nodes.ItemsOf(_properties["variants"]).Any();

    public string Summary => (IsOn, string.Join(RequiresAll ? " and " : " or ", _filters.Select(static filter => filter.Summary))) switch
    {
        (true, "") => "On",
        (false, "") => "Off",
        (true, var filters) => $"On: {filters}",
        (false, var filters) => $"Off. When on: {filters}",
    };

    private string RequirementPath => IsMicrosoftSchema ? "conditions:requirement_type" : "RequirementType";

    public FlagFilter Add(FilterKind kind)
    {
        _filters.Add(FlagFilter.Create(kind, IsMicrosoftSchema));
        _hasOtherFilters = true;
        return _filters[^1];
    }

    public void Remove(FlagFilter filter) => _hasOtherFilters |= _filters.Remove(filter);

    /// <summary>Returns the value to store.</summary>
    /// <param name="asMicrosoftSchema">The schema, which differs from its own only for a new flag.</param>
    /// <param name="canBeSwitch">Whether an object without filters or other properties may become true or false.</param>
    internal JsonNode? ToNode(bool asMicrosoftSchema, bool canBeSwitch)
    {
        if (asMicrosoftSchema != IsMicrosoftSchema)
            return InMicrosoftSchema().ToNode(asMicrosoftSchema, canBeSwitch);
        if (IsOn == _wasOn && RequiresAll == _requiredAll && !_hasOtherFilters && _stored is not null)
            return _stored.DeepClone();

        var flag = (JsonObject)_properties.DeepClone();
        if (_filters.Count == 0 && _stored is JsonValue)
            return IsOn;

        if (RequiresAll != _requiredAll)
            Nodes.Set(flag, RequirementPath, RequiresAll ? "All" : "Any");
        var filters = new JsonArray([.. _filters.Select(static filter => filter.Node.DeepClone())]);
        if (!IsMicrosoftSchema)
        {
            SetInDotnetSchema(flag, filters);
            return canBeSwitch && _filters.Count == 0 && flag.All(static p => p.Key.ToUpperInvariant() is "ENABLEDFOR" or "REQUIREMENTTYPE") ? IsOn : flag;
        }

        if (Nodes.SwitchOf(flag[Enabled]) != IsOn)
            flag[Enabled] = IsOn;
        if (_hasOtherFilters)
            Nodes.Set(flag, ClientFilters, filters);
        return flag;
    }

    // This schema has no on/off switch besides its filters. While the flag is off, they are kept under the other schema's property, where
    // the library ignores them.
    private void SetInDotnetSchema(JsonObject flag, JsonArray filters)
    {
        flag.Remove(Enabled);
        flag[EnabledFor] = IsOn && filters.Count > 0 ? filters : IsOn;
        Nodes.Set(flag, ClientFilters, !IsOn && filters.Count > 0 ? filters : null);
        if (flag["conditions"] is JsonObject { Count: 0 })
            flag.Remove("conditions");
    }

    private FlagDefinition InMicrosoftSchema()
    {
        var other = new FlagDefinition(null, isListed: true) { IsOn = IsOn, RequiresAll = RequiresAll };
        foreach (FlagFilter filter in _filters)
            other.Add(filter.Kind).Node["parameters"] = filter.Node["Parameters"]?.DeepClone();
        return other;
    }
}
