using Etcd.Browser.Permissions;
using Etcd.Browser.Settings.Flags;
using Etcd.Client;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>Reads the settings, instances and history of some layers. It reads layer by layer, since permissions are granted that way.</summary>
internal sealed class SettingsReader(IEtcdClient client, IReadOnlyList<string> layers, int keysMax = SettingsReader.KeysMax)
{
    // Layers are read whole, and anyone can type the prefix of an application's data.
    private const int KeysMax = 10_000;

    // Reconstructing outside changes takes many reads, so the history is reused while no key changes, for up to this many polls.
    private const int HistoryReusesMax = 15;

    private SettingsView? _last;
    private int _reads;
    private int _forgotten;
    private int _forgottenAtLast;

    /// <summary>What the user may read. The rest is left out.</summary>
    public Access Access
    {
        get;
        set => (field, _forgotten) = (value, _forgotten + (field == value ? 0 : 1));
    } = Access.Full;

    private IEnumerable<string> Visible => layers.Where(layer => Access.Readable.Covers(Layers.RangeOf(layer)));

    private IEnumerable<string> Folders => Visible.Select(Layers.FolderOf).Where(static folder => folder != "").Distinct();

    /// <exception cref="EtcdConfigurationException">A layer is too large.</exception>
    public Task<SettingsView> ReadAsync(CancellationToken cancellationToken) => ReadAsync(withHistory: true, cancellationToken);

    /// <exception cref="EtcdConfigurationException">A layer is too large.</exception>
    public async Task<SettingsView> ReadAsync(bool withHistory, CancellationToken cancellationToken)
    {
        int forgotten = _forgotten;
        // EtcdInstanceReport does not expose the instances' formats, so the key's extension decides, and the page says so.
        var source = new EtcdConfigurationSource();
        string[] visible = [.. Visible];
        foreach (string layer in visible)
        {
            bool isPrefix = layer == "" || Layers.IsPrefix(layer);
            if (isPrefix)
                await CheckSizeAsync(layer, cancellationToken);

            string quoted = WorkNames.Quote(layer);
            _ = isPrefix ? source.AddPrefix(quoted, EtcdValueFormat.ByExtension) : source.AddKey(quoted, EtcdValueFormat.ByExtension);
        }

        IReadOnlyList<EtcdEffectiveSetting> settings = visible is [] ? [] : await source.ExplainAsync(client, cancellationToken);
        Listing<HistoryItem> history = withHistory
            ? ReusableHistory(settings, forgotten) ?? await ReadHistoryAsync(cancellationToken)
            : new([], null) { IsLoading = true };
        (Listing<Instance> instances, KeyEffects effects) =
            await ReadInstancesAsync(HistoryItem.LatestOf(history)?.Entry.Changes ?? [], cancellationToken);
        IEnumerable<EtcdInstanceReport> rejecting = instances.Items.Where(static i => i.State == InstanceState.Rejected).Select(static i => i.Report);
        IReadOnlyList<RejectedSetting> rejected = await Rejections.FindAsync(client, source, settings, rejecting, cancellationToken);
        _forgottenAtLast = forgotten;
        return _last = new(settings, instances, history)
        {
            HiddenLayers = [.. layers.Except(visible)],
            Rejected = rejected,
            Effects = effects,
            Flags = StoredFlag.In(settings),
        };
    }

    /// <summary>Makes the next read load the history. An aborted rollout adds to it without changing a key.</summary>
    public void ForgetHistory() => _forgotten++;

    private static IEnumerable<long> RevisionsOf(EtcdEffectiveSetting? setting) =>
        setting is null ? [] : RevisionsOf(setting.Overrides).Append(setting.Item.ModRevision);

    private Listing<HistoryItem>? ReusableHistory(IReadOnlyList<EtcdEffectiveSetting> settings, int forgotten)
    {
        bool isDue = ++_reads % HistoryReusesMax == 0 || forgotten != _forgottenAtLast;
        if (isDue || _last is not { History.IsLoading: false } last)
            return null;

        return last.Settings.SelectMany(RevisionsOf).SequenceEqual(settings.SelectMany(RevisionsOf)) ? last.History : null;
    }

    private async Task CheckSizeAsync(string prefix, CancellationToken cancellationToken)
    {
        if (await client.Kv.CountAsync(EtcdRange.Prefix(prefix), null, cancellationToken) > keysMax)
            throw new EtcdConfigurationException($"'{prefix}' has more than {keysMax} keys. Choose a narrower layer.");
    }

    private async Task<(Listing<Instance>, KeyEffects)> ReadInstancesAsync(
        IReadOnlyList<EtcdSettingChange> latest, CancellationToken cancellationToken)
    {
        List<EtcdKeyEffect> effects = [];
        string[] folders = Access.ReportingServices is [] ? [] : [.. Folders.Where(Access.Readable.Covers)];
        Listing<Instance> found = await ReadFoldersAsync<Instance>(folders, async store =>
        {
            EtcdRollout rollout = await store.GetRolloutAsync(cancellationToken);
            effects.AddRange(rollout.Effects);
            // Those lack most deletions.
            string[] missing =
                [.. latest.Select(static c => c.Key).Except(effects.Select(static e => e.Key)).Where(key => Layers.Contains(store.Prefix, key))];
            if (missing.Length > 0)
                effects.AddRange(await store.GetEffectsAsync(missing, cancellationToken));
            return
            [
                .. rollout.Failing.Select(static report => new Instance(report, InstanceState.Failing)),
                .. rollout.Rejected.Select(static report => new Instance(report, InstanceState.Rejected)),
                .. rollout.Abandoned.Select(static report => new Instance(report, InstanceState.Abandoned)),
                .. rollout.Pending.Select(static report => new Instance(report, InstanceState.Pending)),
                .. rollout.Canaries.Select(static report => new Instance(report, InstanceState.Canary)),
                .. rollout.NeedsRestart.Select(static report => new Instance(report, InstanceState.NeedsRestart)),
                .. rollout.Applied.Select(static report => new Instance(report, InstanceState.Applied)),
                .. rollout.OtherReaders.Select(static report => new Instance(report, InstanceState.NotCounted)),
            ];
        }, cancellationToken);
        IEnumerable<Instance> worst = found.Items
            .Where(i => i.Report.Layers.Any(read => read == "" || layers.Any(l => Layers.Contains(l, read) || Layers.Contains(read, l))))
            .OrderBy(static i => i.State)
            .DistinctBy(static i => (i.Report.Service, i.Report.Instance));
        string? hidden = Access.ReportingServices switch
        {
            [] => "Instances and rollouts are hidden: they need read permission on config-status/.",
            { } services => $"Only instances of {Wording.Names(services)} are listed. Others are hidden.",
            null => Folders.Except(folders).Any() ? "Instances are hidden: they need read permission on the layers' whole folders." : null,
        };
        return (found with { Items = [.. worst], Hidden = hidden }, new(effects));
    }

    private async Task<Listing<HistoryItem>> ReadHistoryAsync(CancellationToken cancellationToken)
    {
        string[] missing =
            [.. Folders.SelectMany(static folder => (string[])[folder, Layers.HistoryOf(folder)]).Where(p => !Access.Readable.Covers(p))];
        IEnumerable<string> folders = Folders.Where(folder => !missing.Contains(folder) && !missing.Contains(Layers.HistoryOf(folder)));
        Listing<HistoryItem> found = await ReadFoldersAsync(folders, async store =>
            (await store.GetHistoryAsync(cancellationToken)).Select(entry => new HistoryItem(store.Prefix, entry)), cancellationToken);

        // A transaction that spans layers is one item. Reverting it through their common folder keeps that atomic too.
        IEnumerable<HistoryItem> merged =
            from item in found.Items
            group item by (item.Entry.Revision, item.Entry.Time, Root: item.Folder.Split('/')[0]) into parts
            let changes = parts.SelectMany(static p => p.Entry.Changes).Where(c => layers.Any(l => Layers.Contains(l, c.Key))).Distinct().ToArray()
            where changes.Length > 0
            orderby parts.Key.Revision descending
            select new HistoryItem(parts.Select(static p => p.Folder).Aggregate(Layers.CommonFolder), parts.First().Entry with { Changes = changes });
        string? hidden = missing is [] ? null : $"Some changes are hidden: they need read permission on {Wording.Names(missing)}.";
        return found with { Items = [.. merged], Hidden = hidden };
    }

    private async Task<Listing<T>> ReadFoldersAsync<T>(
        IEnumerable<string> folders, Func<EtcdSettingsStore, Task<IEnumerable<T>>> read, CancellationToken cancellationToken)
    {
        List<T> items = [];
        string? problem = null;
        foreach (string folder in folders)
        {
            try
            {
                // The history and the instances of a single key are read from its whole folder.
                if (!layers.Contains(folder))
                    await CheckSizeAsync(folder, cancellationToken);

                items.AddRange(await read(new EtcdSettingsStore(client, folder) { ReportingServices = Access.ReportingServices }));
            }
            catch (Exception e) when (e is EtcdConfigurationException or EtcdAuthException)
            {
                problem ??= e.Message;
            }
        }

        return new(items, problem);
    }
}
