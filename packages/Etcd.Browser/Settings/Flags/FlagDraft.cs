using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Configuration.Mapping;

namespace Etcd.Browser.Settings.Flags;

/// <summary>An unsaved edit of a feature flag. In its own layer the flag keeps its form; elsewhere it gets a key per setting.</summary>
public sealed class FlagDraft(string folder, BatchDraft? batch = null) : Draft(folder)
{
    private static readonly StringComparer Names = StringComparer.OrdinalIgnoreCase;

    private StoredFlag? _stored;
    private string[] _storedFilters = [];

    // For a flag with one key per setting: the text of each key when the edit began, by name.
    private Dictionary<string, string?> _keys = new(Names);

    // The section and the value, as last planned.
    private string _section = "";
    private JsonNode? _planned;

    // For a flag in JSON: its key, and that key's text in three parts.
    private SettingDraft? _document;
    private (string Before, string Value, string After) _text;

    public string Name { get; set; } = "";

    /// <summary>Whether it goes into the Microsoft schema's list.</summary>
    public bool IsListed { get; set; }

    public FlagDefinition Flag { get; private set; } = new(null, isListed: false);

    public bool IsNew => _stored is null;

    public bool IsDeleted { get; set; }

    public override string Subject =>
        Document?.Subject ?? Folder + KeyPath.Of(IsInPlace ? _stored!.Section : $"{StoredFlag.DotnetSection}:{Name.Trim()}");

    /// <summary>The edit of the JSON value that holds the flag, as last planned; null if the flag gets a key per setting.</summary>
    internal SettingDraft? Document => IsInPlace ? _document : null;

    private bool IsInPlace => _stored is not null && Folder == Layers.FolderOf(_stored.Layer);

    /// <summary>Starts from the flag's edit in the batch, so that edits add up, or from the current text of its keys.</summary>
    /// <exception cref="EtcdConfigurationException">The flag is gone or malformed.</exception>
    public static async Task<FlagDraft> OfAsync(IEtcdClient client, StoredFlag flag, BatchDraft? batch, CancellationToken cancellationToken)
    {
        var draft = new FlagDraft(Layers.FolderOf(flag.Layer), batch) { _stored = flag, Name = flag.Name, IsListed = flag.IsListed };
        JsonNode? node = flag.IsFlat
            ? await draft.ReadKeysAsync(client, flag, cancellationToken)
            : await draft.ReadJsonAsync(client, flag, cancellationToken);
        bool isOtherFlag = flag.IsListed && (Nodes.TextOf(Nodes.Find(node, "id")) ?? flag.Name) != flag.Name;
        if (isOtherFlag || (node is not JsonObject && Nodes.SwitchOf(node) is null))
        {
            throw new EtcdConfigurationException(
                $"The flag '{flag.Name}' is gone, or has a form that this editor cannot change. Edit its settings instead.");
        }

        draft.Flag = new(node, flag.IsListed);
        draft._storedFilters = [.. draft.Flag.Filters.Select(static filter => filter.Node.ToJsonString())];
        return draft;
    }

    public override async Task<EtcdSettingsPlan> PlanAsync(IEtcdClient client, CancellationToken cancellationToken)
    {
        // A filter that was already broken must not keep anyone from turning its flag off.
        IEnumerable<FlagFilter> filters = Flag.Filters.Where(filter => Flag.IsOn || !_storedFilters.Contains(filter.Node.ToJsonString()));
        if (!IsDeleted && filters.Select(static filter => filter.Problem).FirstOrDefault(static p => p is not null) is { } problem)
            throw new EtcdConfigurationException(problem);

        bool canBeSwitch = IsNew || _stored is { IsFlat: true, IsMarked: true };
        JsonNode? node = _planned = IsDeleted ? null : Flag.ToNode(IsListed || Flag.IsMicrosoftSchema, canBeSwitch);
        if (IsInPlace && _document is not null)
        {
            _document.Text = node is null ? null : _text.Before + Format(node) + _text.After;
            return await _document.PlanAsync(client, cancellationToken);
        }

        Dictionary<string, string?> settings = IsInPlace
            ? ReplaceKeys(await ReadSectionAsync(client, cancellationToken), node)
            : await CreateKeysAsync(client, node!, cancellationToken);
        return await new EtcdSettingsStore(client, Folder).PlanEditAsync(settings, cancellationToken);
    }

    public override bool Overwrites(EtcdSettingsPlan plan) => IsInPlace && _document is not null
        ? _document.Overwrites(plan)
        : !KeysIn(plan).ToHashSet().SetEquals(IsInPlace ? _keys : []);

    // The provider ignores the line end that a shell adds.
    private static string? ValueOf(string? text) => text?.TrimEnd('\r', '\n');

    private static bool IsBelow(string name, string section) => $"{name}:".StartsWith($"{section}:", StringComparison.OrdinalIgnoreCase);

    /// <summary>All keys of the flag at the revision of a plan, which may be that of a parent folder.</summary>
    private Dictionary<string, string?> KeysIn(EtcdSettingsPlan plan)
    {
        string layer = KeyPath.ToName(Folder[plan.Prefix.Length..]);
        return plan.StoredSettings.Where(s => IsBelow(s.Key, layer + _section)).ToDictionary(s => s.Key[layer.Length..], static s => s.Value, Names);
    }

    private async Task<Dictionary<string, string?>> ReadSectionAsync(IEtcdClient client, CancellationToken cancellationToken)
    {
        _section = _stored!.Section;
        return KeysIn(await new EtcdSettingsStore(client, Folder).PlanEditAsync(new Dictionary<string, string?>(), cancellationToken));
    }

    private async Task<JsonNode?> ReadKeysAsync(IEtcdClient client, StoredFlag flag, CancellationToken cancellationToken)
    {
        if (batch?.Find(Subject) is FlagDraft { IsInPlace: true, _document: null, _planned: { } waiting } earlier)
        {
            (Predecessor, _keys) = (earlier, earlier._keys);
            return Nodes.Parse(waiting.ToJsonString());
        }

        _keys = await ReadSectionAsync(client, cancellationToken);
        return Nodes.Build(_keys.Select(static key => KeyValuePair.Create(key.Key, ValueOf(key.Value))), flag.Section);
    }

    private async Task<JsonNode?> ReadJsonAsync(IEtcdClient client, StoredFlag flag, CancellationToken cancellationToken)
    {
        _document = await SettingDraft.OfAsync(client, flag.Settings[0], batch, cancellationToken);
        Predecessor = _document.Predecessor;
        _text = JsonText.Cut(flag.Settings[0], _document.Text!, flag.Section);
        return Nodes.Parse(_text.Value);
    }

    // The flag is replaced whole, so that it never becomes a mixture of two edits.
    private Dictionary<string, string?> ReplaceKeys(Dictionary<string, string?> current, JsonNode? node)
    {
        var settings = current.ToDictionary(static key => key.Key, static _ => (string?)null, Names);
        foreach ((string name, string value) in Nodes.Flatten(node, _section))
            settings[name] = ValueOf(current.GetValueOrDefault(name)) == value ? current[name] : value;
        return settings;
    }

    private async Task<Dictionary<string, string?>> CreateKeysAsync(IEtcdClient client, JsonNode node, CancellationToken cancellationToken)
    {
        string name = Name.Trim();
        if (name == "" || name.Contains(':', StringComparison.Ordinal))
            throw new EtcdConfigurationException("A flag needs a name without ':'.");

        var source = new EtcdConfigurationSource();
        source.AddPrefix(WorkNames.Quote(Folder), EtcdValueFormat.ByExtension);
        IReadOnlyList<EtcdEffectiveSetting> layer = await source.ExplainAsync(client, cancellationToken);
        string section = $"{StoredFlag.DotnetSection}:{name}";
        bool ListsName(EtcdEffectiveSetting s) => IsBelow(s.Name, StoredFlag.MicrosoftSection)
            && s.Name.Split(':') is [_, _, _, var id] && Names.Equals(id, "id") && Names.Equals(s.Value, name);
        if (layer.Any(s => IsBelow(s.Name, section) || ListsName(s)))
            throw new EtcdConfigurationException($"'{Folder}' already has the flag '{name}'. Edit that one instead.");

        if (IsListed)
        {
            section = Enumerable.Range(0, int.MaxValue).Select(static index => $"{StoredFlag.MicrosoftSection}:{index}")
                .Where(entry => !layer.Any(s => IsBelow(s.Name, entry))).ElementAt(EntriesAddedBefore());
            node = node as JsonObject ?? new JsonObject { ["enabled"] = Flag.IsOn };
            node["id"] = name;
        }

        _section = section;
        return Nodes.Flatten(node, section).ToDictionary(static s => s.Key, static s => (string?)s.Value, Names);
    }

    // The new flags of a batch take the list's free indexes in their order.
    private int EntriesAddedBefore() => (batch?.Edits ?? []).TakeWhile(edit => !Names.Equals(edit.Draft.Subject, Subject))
        .Count(edit => edit.Draft is FlagDraft { IsListed: true, IsInPlace: false } other && other.Folder == Folder);

    /// <summary>Writes the flag on one line or several, as it was, and with the indentation of its place. Its comments move to its start.</summary>
    private string Format(JsonNode node)
    {
        if (JsonNode.DeepEquals(node, Nodes.Parse(_text.Value)))
            return _text.Value;

        var options = new JsonSerializerOptions
        {
            WriteIndented = _text.Value.ContainsAny('\r', '\n'),
            NewLine = "\n",
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        };
        string lineEnd = _text.Value.Contains('\r', StringComparison.Ordinal) ? "\r\n" : "\n";
        string indentation = string.Concat(_text.Before[(_text.Before.LastIndexOf('\n') + 1)..].TakeWhile(static c => c is ' ' or '\t'));
        string json = node.ToJsonString(options).Replace("\n", lineEnd + indentation, StringComparison.Ordinal);
        // Only an object can have comments within it, and it stays an object.
        string separator = options.WriteIndented ? $"{lineEnd}{indentation}  " : " ";
        return json.Insert(1, string.Concat(JsonText.CommentsIn(_text.Value).Select(comment => separator + comment)));
    }
}
