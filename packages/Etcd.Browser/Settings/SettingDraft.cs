using Etcd.Browser.Settings.Flags;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Configuration.Mapping;

namespace Etcd.Browser.Settings;

/// <summary>An unsaved edit of one key, which holds either a setting or a whole document.</summary>
public sealed class SettingDraft(string folder) : Draft(folder)
{
    private readonly string _originalFolder = folder;
    private string? _originalText;
    private bool _isTyped;

    // Sealing is randomized, and a batch plans its edits again.
    private ((string KeyId, string Name, string Text) Input, string Output) _sealed;

    /// <summary>The key relative to the folder, with ':' for '/'.</summary>
    public string Name { get; set; } = "";

    /// <summary>The new value; null deletes the key.</summary>
    public string? Text { get; set; } = "";

    public bool IsStillSealed => Text == _originalText && EtcdSealingKey.IsSealed(Text);

    /// <summary>The text in the editor, where ciphertext would only be in the way.</summary>
    public string? ShownText
    {
        get => IsStillSealed ? "" : Text;
        set => (Text, _isTyped) = (value, true);
    }

    /// <summary>Seals the text; null to store it as it is.</summary>
    public EtcdSealingKey? SealingKey { get; set; }

    /// <summary>
    /// Whether the editor opened on a sealed value, and the person has not said how to store the new one. Null before it has opened.
    /// </summary>
    public bool? NeedsChoice { get; set; }

    public bool IsDocument => HasDocumentExtension(Name);

    public bool IsNew { get; private init; } = true;

    public override string Subject => Folder + KeyPath.Of(SettingName);

    // People type a new setting as a name or as a key. Only in a name, which has a ':', is a slash part of the text.
    private string SettingName => !IsNew ? Name : Name.Contains(':', StringComparison.Ordinal) ? Name.Trim() : KeyPath.ToName(Name.Trim());

    public static SettingDraft Of(string folder, EtcdSettingChange change) =>
        new(folder) { Name = KeyPath.ToName(change.Key[folder.Length..]), _originalText = change.OldValue, Text = change.NewValue, IsNew = false };

    /// <summary>
    /// Starts from the text of the key that holds a setting: that in the batch, so that edits of a document add up, or the stored one.
    /// </summary>
    public static async Task<SettingDraft> OfAsync(
        IEtcdClient client, EtcdEffectiveSetting setting, BatchDraft? batch, CancellationToken cancellationToken)
    {
        string key = setting.Item.Key.ToString();
        var draft = new SettingDraft(Layers.FolderOf(setting.Layer)) { Name = KeyNameOf(setting), Text = null, IsNew = false };
        Draft? waiting = batch?.Find(key);
        if ((waiting as SettingDraft ?? (waiting as FlagDraft)?.Document) is { Text: not null } earlier)
        {
            (draft.Predecessor, draft._originalText) = (waiting, earlier._originalText);
            (draft.Text, draft._isTyped) = (earlier.Seal() ?? earlier.Text, earlier._isTyped);
            return draft;
        }

        // A planned deletion yields the text as providers decode it, whatever its encoding.
        EtcdSettingsPlan deletion = await draft.PlanAsync(client, cancellationToken);
        draft._originalText = deletion.Changes.FirstOrDefault(change => change.Key == key)?.OldValue;
        draft.Text = draft._originalText ?? "";
        return draft;
    }

    public static bool HasDocumentExtension(string key) => Path.GetExtension(key).ToUpperInvariant() is ".JSON" or ".YAML" or ".YML";

    /// <summary>Whether a setting is only a part of its key's value.</summary>
    public static bool IsInDocument(EtcdEffectiveSetting setting) => KeyNameOf(setting) != setting.Name;

    public static string KeyNameOf(EtcdEffectiveSetting setting) =>
        KeyPath.ToName(setting.Item.Key.ToString()[Layers.FolderOf(setting.Layer).Length..]);

    public override Task<EtcdSettingsPlan> PlanAsync(IEtcdClient client, CancellationToken cancellationToken)
    {
        if (IsNew && SettingName.Split(':').Any(string.IsNullOrWhiteSpace))
            throw new EtcdConfigurationException("A name must not be empty, or have an empty part. Write it like Section:Name.");

        // A textarea turns CRLF into LF.
        bool lostCrlf = _originalText?.Contains("\r\n", StringComparison.Ordinal) == true && Text?.Contains('\r', StringComparison.Ordinal) == false;
        string? text = lostCrlf ? Text!.Replace("\n", "\r\n", StringComparison.Ordinal) : Text;
        // People press Enter to finish a value.
        if (_isTyped && !IsDocument && text?.TrimEnd('\r', '\n') is { } line && !line.Contains('\n', StringComparison.Ordinal))
            text = line;
        return new EtcdSettingsStore(client, Folder)
            .PlanEditAsync(new Dictionary<string, string?> { [SettingName] = Seal() ?? text }, cancellationToken);
    }

    public override bool Overwrites(EtcdSettingsPlan plan) =>
        plan.Changes.Any(change => IsOwnKey(change.Key) && change.OldValue != (Folder == _originalFolder ? _originalText : null));

    private string? Seal()
    {
        if (NeedsChoice == true && SealingKey is null && !EtcdSealingKey.IsSealed(Text))
        {
            throw new EtcdConfigurationException(
                "This value was sealed for a key that the browser lacks. Make a choice under 'Seal for', or paste a sealed value.");
        }
        if (SealingKey is null || Text is null || SealingKey.IsKeyOf(Text))
            return null;
        if (IsDocument)
            throw new EtcdConfigurationException("A document cannot be sealed whole. Seal its values with 'etcdctl config seal'.");
        // Once the value is sealed, nobody could spot a pasted space or line break.
        if (Text != Text.Trim())
            throw new EtcdConfigurationException("The value starts or ends with a space or a line break. Remove it before sealing.");
        if (_sealed.Input != (SealingKey.Id, SettingName, Text))
            _sealed = ((SealingKey.Id, SettingName, Text), SealingKey.Seal(SettingName, Text));
        return _sealed.Output;
    }

    // A plan also deletes the rest of a list or flag that the edit replaces.
    private bool IsOwnKey(string key) =>
        key.StartsWith(Folder, StringComparison.Ordinal)
            && KeyPath.ToName(key[Folder.Length..]).Equals(SettingName, StringComparison.OrdinalIgnoreCase);
}
