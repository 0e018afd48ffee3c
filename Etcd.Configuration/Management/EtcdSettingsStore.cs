using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Management;

namespace Etcd.Configuration;

/// <summary>
/// Manages the settings below a prefix, one key per setting: <c>Shop:Limit</c> is the key <c>Shop/Limit</c>. A change is planned first and
/// then applied in one transaction, together with its history entry. Thread-safe; works with any etcd v3 server.
/// </summary>
/// <example>
/// <code>
/// var store = new EtcdSettingsStore(client, "config/Orders/");
/// EtcdSettingsPlan plan = await store.PlanImportAsync(EtcdSettingsFile.Read("appsettings.json"));
/// await store.ApplyAsync(plan, "alice", "Raise the limit");
/// </code>
/// </example>
public sealed partial class EtcdSettingsStore
{
    private readonly IEtcdClient _client;
    private readonly IEtcdKv _kv;
    private readonly TimeProvider _clock;
    private readonly SettingsWriter _writer;

    /// <summary>Creates a store. It does not own the client.</summary>
    /// <param name="client">The client.</param>
    /// <param name="prefix">The folder of the settings: <c>config</c> means <c>config/</c>.</param>
    /// <param name="timeProvider">The clock for the history and for waiting; null (the default) for the system's.</param>
    public EtcdSettingsStore(IEtcdClient client, string prefix, TimeProvider? timeProvider = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        Prefix = prefix.EndsWith('/') ? prefix : prefix + "/";
        _client = client;
        _kv = client.Kv;
        _clock = timeProvider ?? TimeProvider.System;
        _writer = new SettingsWriter(_kv, Prefix, _clock);
    }

    /// <summary>The prefix of the settings, ending with a slash.</summary>
    public string Prefix { get; }

    /// <summary>
    /// The services whose status reports are read, each from <c>config-status/NAME/</c>. If it is empty, the methods that need reports fail as
    /// without permission. Null (the default) reads all reports or, from the first denial on, those of the service that the prefix names.
    /// </summary>
    /// <remarks>Results then say nothing about the instances of other services, which also read a shared layer.</remarks>
    public IReadOnlyList<string>? ReportingServices { get; init; }

    internal ReportReader Reports => LazyInitializer.EnsureInitialized(ref field, () => new(_kv, Prefix, ReportingServices));

    internal ParentFolders Parents => LazyInitializer.EnsureInitialized(ref field, () => new(Prefix));

    /// <summary>Reads all settings at one revision.</summary>
    /// <exception cref="EtcdConfigurationException">A value is not text.</exception>
    public async Task<IReadOnlyDictionary<string, string?>> ExportAsync(CancellationToken cancellationToken = default)
    {
        FolderSnapshot now = await FolderSnapshot.ReadAsync(_kv, Prefix, 0, cancellationToken).ConfigureAwait(false);
        return ListMarkers.RemoveFrom(
            now.KeysByName.Select(keys => keys.Last()).ToDictionary(now.NameOf, TextOf, StringComparer.OrdinalIgnoreCase), Prefix);

        string? TextOf(string key) => SettingText.Decode(now.Items[key].Value)
            ?? throw new EtcdConfigurationException($"The value of '{key}' is not text.") { Key = key };
    }

    /// <summary>
    /// Compares a file's settings with the store. A list or a feature flag that they name replaces the stored one whole, and those of
    /// lower layers and earlier sources. Any later change below the prefix conflicts with the plan.
    /// </summary>
    /// <param name="settings">
    /// The settings. A key cannot hold null, so null deletes the setting. Unless <see cref="EtcdSettingsFile"/> read them from JSON or YAML,
    /// a list is a section whose names count from 0 without a gap, and whose items have all of their stored properties.
    /// </param>
    /// <param name="prune">Whether to delete all other settings below the prefix.</param>
    /// <param name="revision">The revision to compare with, such as that of a reviewed plan; 0 (the default) for the current one.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="EtcdConfigurationException">A name is invalid, or a file without settings would prune everything.</exception>
    /// <exception cref="EtcdCompactedException">The revision was compacted.</exception>
    public async Task<EtcdSettingsPlan> PlanImportAsync(
        IReadOnlyDictionary<string, string?> settings, bool prune = false, long revision = 0, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(revision);
        var file = FileSettings.Copy(settings);
        if (prune && settings is FileSettings && settings.Values.All(value => value is null))
            throw new EtcdConfigurationException($"The file has no settings, so pruning would delete everything below '{Prefix}'.");

        FolderSnapshot basis = await FolderSnapshot.ReadAsync(_kv, Prefix, revision, cancellationToken).ConfigureAwait(false);
        var whole = new SectionSet(ReplacedSections.OfFile(Prefix, file, basis.Settings));
        Dictionary<string, string?> wanted =
            WithDeletions(ListMarkers.AddTo(file, basis), basis.Settings.Keys.Where(name => prune || whole.Contains(name)));
        IEnumerable<string> remaining = basis.Settings.Keys.Where(name => !prune && !whole.Contains(name));
        EtcdSettingChange[] changes = basis.Diff(wanted);
        return new(basis, changes, guardedNames: null)
        {
            Imported = wanted,
            Prunes = prune,
            Replaced = whole,
            Warnings =
            [
                .. SettingWarnings.OfFile(Prefix, file),
                .. SettingWarnings.OfPatches(file, remaining),
                .. SettingWarnings.OfSecrets(basis, changes),
            ],
        };
    }

    /// <summary>
    /// Plans new values for some settings; null deletes one. Setting a feature flag to true or false removes its filters and vice
    /// versa, and an empty string empties a list. Only later changes of these settings, or of any part of their flags, conflict with the plan.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">A name is invalid.</exception>
    public async Task<EtcdSettingsPlan> PlanEditAsync(IReadOnlyDictionary<string, string?> settings, CancellationToken cancellationToken = default)
    {
        var edit = FileSettings.Copy(settings);
        FolderSnapshot basis = await FolderSnapshot.ReadAsync(_kv, Prefix, 0, cancellationToken).ConfigureAwait(false);
        edit = ListMarkers.KeepEmpty(edit, basis);
        SectionSet whole = ReplacedSections.OfEdit(Prefix, edit, basis.Settings);
        Dictionary<string, string?> wanted =
            WithDeletions(edit, basis.Settings.Keys.Where(whole.Contains).Concat(ReplacedSections.BypassingSwitches(Prefix, edit, basis.Settings)));
        return new(basis, basis.Diff(wanted), wanted.Keys) { Replaced = whole, Warnings = [.. SettingWarnings.OfFlags(Prefix, edit)] };
    }

    /// <summary>
    /// <see cref="AskInstancesAsync">Asks the instances</see>, then applies a plan atomically and records it in the history. A plan without
    /// changes leaves no entry, but it too <see cref="EtcdSettingsPlan.Ends">ends</see> the rollouts of its settings.
    /// </summary>
    /// <param name="plan">The change, planned for this store's prefix.</param>
    /// <param name="author">The author for the history.</param>
    /// <param name="comment">The comment for the history.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The changes, their revision and the plan's warnings. If nothing had to change, the revision is the current one.</returns>
    /// <exception cref="ArgumentException">The plan is for another prefix, or the author is null or empty.</exception>
    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    /// <exception cref="EtcdConfigurationException">A safeguard refuses the change, it is too large for one transaction, or a permission is
    /// missing.</exception>
    public Task<EtcdSettingsResult> ApplyAsync(
        EtcdSettingsPlan plan, string author, string? comment = null, CancellationToken cancellationToken = default)
    {
        RequireOwn(plan);
        ArgumentException.ThrowIfNullOrEmpty(author);
        return ApplyIfAcceptedAsync();

        async Task<EtcdSettingsResult> ApplyIfAcceptedAsync()
        {
            ReviewOutcome? outcome = (await AskInstancesAsync(plan, author, cancellationToken).ConfigureAwait(false)).Outcome;
            EtcdSettingsResult result =
                await new PlanApplier(_client, this, _writer, plan, author, comment).ApplyAsync(cancellationToken).ConfigureAwait(false);
            return result with { Warnings = [.. result.Warnings, .. outcome?.Warnings ?? []], Unchecked = outcome?.Gap };
        }
    }

    /// <summary>
    /// Adds, updates and deletes settings to follow the seed, but keeps every setting that someone has created, edited or deleted since the
    /// previous seed. A list or a feature flag is replaced or kept whole. A prefix has one seed, so <see cref="EtcdSettingsFile.Merge"/> several
    /// files first. Seeding the same settings again writes nothing. The safeguards of <see cref="ApplyAsync"/> apply.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">A safeguard refuses the change, a name is invalid, the change is too large, or a permission
    /// is missing.</exception>
    public Task<EtcdSettingsResult> SeedAsync(
        IReadOnlyDictionary<string, string?> settings, string author, string? comment = null, CancellationToken cancellationToken = default) =>
        SeedWithAsync(settings, EtcdSettingsWaivers.None, author, comment, cancellationToken);

    /// <summary>As <see cref="SeedAsync"/>, without some safeguards.</summary>
    public async Task<EtcdSettingsResult> SeedWithAsync(
        IReadOnlyDictionary<string, string?> settings, EtcdSettingsWaivers waivers,
        string author, string? comment = null, CancellationToken cancellationToken = default)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                EtcdSettingsPlan plan = await PlanSeedAsync(settings, cancellationToken).ConfigureAwait(false);
                return await ApplyAsync(plan.Waive(waivers), author, comment, cancellationToken).ConfigureAwait(false);
            }
            catch (EtcdSettingsConflictException) when (attempt < SettingsWriter.AttemptsMax)
            {
                // Replicas of a deployment may all seed at once.
            }
        }
    }

    /// <summary>Plans what <see cref="SeedAsync"/> would store, so that it can be reviewed, checked or rolled out.</summary>
    /// <exception cref="EtcdConfigurationException">A name is invalid, or a permission is missing.</exception>
    public async Task<EtcdSettingsPlan> PlanSeedAsync(IReadOnlyDictionary<string, string?> settings, CancellationToken cancellationToken = default)
    {
        var seed = FileSettings.Copy(settings);
        (FolderSnapshot now, HistorySnapshot history) = await HistorySnapshot.ReadAsync(_kv, Prefix, cancellationToken).ConfigureAwait(false);
        SettingsWrite write = SeedMerge.Merge(seed, now, history);
        return new(now, write.Changes, write.Changes.Select(change => now.NameOf(change.Key))) { Seed = seed, Warnings = write.Warnings };
    }

    private void RequireOwn(EtcdSettingsPlan plan)
    {
        ArgumentNullException.ThrowIfNull(plan);
        if (plan.Prefix != Prefix)
            throw new ArgumentException($"The plan is for '{plan.Prefix}', not for '{Prefix}'.", nameof(plan));
    }

    private static Dictionary<string, string?> WithDeletions(FileSettings settings, IEnumerable<string> unlessSet)
    {
        var wanted = new Dictionary<string, string?>(settings, settings.Comparer);
        foreach (string name in unlessSet)
            wanted.TryAdd(name, null);
        return wanted;
    }
}
