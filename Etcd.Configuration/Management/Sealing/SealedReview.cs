using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Configuration.Management;

/// <summary>
/// Predicts from the instances' reports whether they could open the sealed values that a plan puts into effect. Values that are
/// already in effect are ignored, so one faulty value never blocks the fix of another.
/// </summary>
internal sealed class SealedReview(IEtcdKv kv, EtcdSettingsPlan plan, ReportReader source)
{
    private readonly Dictionary<EtcdRange, List<EtcdKeyValue>> _layers = [];

    // A key whose sealed value takes effect in a reporting instance.
    private string? _toOpen;

    /// <summary>The changes that store a new sealed value.</summary>
    public EtcdSettingChange[] Sealing { get; } = [.. plan.Changes.Where(static change => NewValuesOf(change).Any())];

    public List<string> Warnings { get; } = [];

    /// <summary>
    /// Whether the review must read the reports, because a new key may override a sealed value. Feature flags are exempt, because a
    /// kill switch must not wait for the review.
    /// </summary>
    public bool NeedsReports => MayOpen || plan.Changes.Any(change => change.OldValue is null or "" && !IsFlag(change));

    // Deleting a setting, also from a document, may expose a sealed value in a lower layer.
    private bool MayOpen => Sealing.Length > 0 || plan.Changes.Any(change =>
        change.OldValue is not null && (change.NewValue is null || IsDocument(change)) && !IsFlag(change));

    public static EtcdConfigurationException Refusal(string reason) =>
        new($"Nothing was written. {reason}") { Failure = EtcdSettingsFailure.Rejected };

    /// <summary>Refuses a plan with sealed values that an instance has not opened, because only the private key can reveal a corrupt one.</summary>
    public void RequireConfirmed(string gap, EtcdSettingsFailure failure)
    {
        if (_toOpen is not null && !plan.Waivers.HasFlag(EtcdSettingsWaivers.Check))
        {
            throw new EtcdConfigurationException(
                $"Nothing was written. Not all instances have confirmed that the sealed value in '{_toOpen}' opens. {gap}")
            { Failure = failure };
        }
    }

    /// <exception cref="EtcdConfigurationException">An instance could not open a value, or plaintext takes the place of a sealed one.</exception>
    public async Task RequireOpenableAsync(IReadOnlyList<EtcdInstanceReport> reports, CancellationToken cancellation)
    {
        IEnumerable<EtcdInstanceReport> concerned = MayOpen ? reports : reports.Where(static report => report.Sealing is { Used: [_, ..] });
        // Thousands of instances share a few configurations.
        IEnumerable<EtcdInstanceReport> distinct = concerned.DistinctBy(ConfigurationOf);
        foreach (EtcdInstanceReport report in distinct.Where(report => plan.Changes.Any(change => report.Reads(change.Key))))
        {
            // Skip instances that select all keys, because reviewing them would read the whole store for each deletion.
            if (Sealing.Length == 0 && report.Layers.Contains(""))
                continue;
            bool isExact = report.Sealing?.Mapping is not null;
            foreach (EtcdEffectiveSetting setting in await NewSettingsOfAsync(report, cancellation).ConfigureAwait(false))
            {
                string key = setting.Item.Key.ToString();
                bool mayRefuse = isExact && !plan.Waivers.HasFlag(EtcdSettingsWaivers.Check);
                if (mayRefuse && setting is { Value: null, Problem: { } problem } && Sealing.Any(change => change.Key == key))
                    throw Refusal($"{report.Service} {report.Instance} would reject the change. {problem}");
                if (setting.SealedNames is not { } names)
                    continue;
                Require(report, key, isExact ? [setting.Value!] : SealedValue.AllIn(setting.Value), isExact ? names : null);
                if (setting.Overrides is { Value: [_, ..], SealedNames: null } clear)
                    Warnings.Add($"{key} overrides an unsealed value in {clear.Item.Key}. If that is the secret, delete and change it.");
            }

            // Without the instance's mapping, it is unknown which of its layers override each other.
            foreach (EtcdSettingChange change in Sealing.Where(change => !isExact && report.Reads(change.Key)))
                Require(report, change.Key, NewValuesOf(change, mayBeDocument: true), null);
        }

        // Whatever a reader's layer is, the name is the end of the key. Only a custom parser can change that.
        bool MayBeRenamed(string key) => reports.Any(report => report.Sealing is { Mapping: null } && report.Reads(key));
        foreach (EtcdSettingChange change in Sealing.Where(change => !MayBeRenamed(change.Key)))
        {
            string[] path = KeyPath.ToName(change.Key).Split(':');
            string[] names = [.. path.Select((_, skipped) => string.Join(':', path[skipped..])), plan.Basis.NameOf(change.Key)];
            Require(null, change.Key, NewValuesOf(change), IsDocument(change) ? null : names);
        }

        foreach (EtcdSettingChange change in plan.Changes.Where(static c => c.NewValue is not null))
        {
            string[] lost = [.. NamesIn(change.OldValue).Except(NamesIn(change.NewValue), StringComparer.OrdinalIgnoreCase)];
            if (EtcdSealingKey.IsSealed(change.OldValue) && !SealedValue.OccursIn(change.NewValue))
                OnPlaintext($"{change.Key} was sealed, but its new value is not.");
            else if (lost.Length > 0 && HasPlaintextFor(change, lost))
                OnPlaintext($"{change.Key} had a sealed value for {string.Join(", ", lost)}, but its new value is not sealed.");
        }

        await RequireNoPlaintextOverLayersAsync(reports, cancellation).ConfigureAwait(false);
        Warnings.AddRange(WarningsOfChanges(reports));
    }

    // Without a report, the layers below the prefix are those of UseLayers. A name without "@" may be a service or an environment.
    private async Task RequireNoPlaintextOverLayersAsync(IReadOnlyList<EtcdInstanceReport> reports, CancellationToken cancellation)
    {
        EtcdSettingChange[] added =
        [
            .. plan.Changes.Where(change => change is { OldValue: null or "", NewValue: not null } && !SealedValue.OccursIn(change.NewValue)
                && !IsFlag(change) && !reports.Any(report => report.Reads(change.Key))),
        ];
        if (added is [] || plan.Prefix.Split('/') is not [.. { Length: > 0 } root, var own, ""])
            return;

        IEnumerable<string> lower = own.Split('@') is [var service, var environment] ? ["common", environment, service]
            : own == "common" ? [] : ["common"];
        ILookup<string, string> keys =
            added.ToLookup(change => plan.Basis.NameOf(change.Key), static change => change.Key, StringComparer.OrdinalIgnoreCase);
        foreach (string layer in lower.Select(name => $"{string.Join('/', root)}/{name}/"))
        {
            foreach (EtcdKeyValue item in await ReadAsync(EtcdRange.Prefix(layer), cancellation).ConfigureAwait(false))
            {
                if (!EtcdSealingKey.IsSealed(SettingText.Decode(item.Value)))
                    continue;
                if (keys[KeyPath.ToName(item.Key.ToString()[layer.Length..])].FirstOrDefault() is { } key)
                    OnPlaintext($"{key} is not sealed, and takes the place of the sealed value in {item.Key}.");
            }
        }
    }

    // A document may drop a sealed setting, but not keep its name with another value.
    private static bool HasPlaintextFor(EtcdSettingChange document, string[] settings) =>
        settings.Any(name => document.NewValue!.Contains(name.Split(':')[^1], StringComparison.OrdinalIgnoreCase));

    private void OnPlaintext(string finding) => Warnings.Add(plan.Waivers.HasFlag(EtcdSettingsWaivers.Plaintext)
        ? finding
        : throw new EtcdConfigurationException($"Nothing was written. {finding} Seal it.") { Failure = EtcdSettingsFailure.Plaintext });

    private IEnumerable<string> WarningsOfChanges(IReadOnlyList<EtcdInstanceReport> reports)
    {
        foreach (EtcdSettingChange change in Sealing)
        {
            if (change.OldValue is [_, ..] && SealedValue.AllIn(change.OldValue).Count() < SealedValue.AllIn(change.NewValue).Count())
            {
                yield return $"{change.Key} had an unsealed value, which stays in old revisions, the history and backups. "
                    + "If that was the secret, change it.";
            }
            if (IsShared(change.Key, [.. reports.Where(report => report.Reads(change.Key))]))
            {
                yield return $"{change.Key} is sealed in a shared layer. "
                    + "Every service that reads it needs the private key; prefer the service's own layer.";
            }
            IEnumerable<EtcdInstanceReport> outsiders = reports.Where(r => r.Claims(change.Key) && !r.Reads(change.Key));
            foreach (IGrouping<string, EtcdInstanceReport> other in outsiders.GroupBy(static r => r.Service))
            {
                yield return $"{other.Key} reports that it also reads {change.Key}, which belongs to another service. "
                    + "If so, it needs the private key too.";
            }
        }

        if (Sealing.Length > 0)
        {
            if (source.CoverageWarning is { } gap)
                yield return gap;
            EtcdSettingChange? unread = Sealing.FirstOrDefault(change => !reports.Any(report => report.Reads(change.Key)));
            yield return (unread is null ? "" : $"No instance{source.OfServices} reports {unread.Key}. ")
                + "Instances that do not report are not checked. Any that reads a sealed value without its private key, such as another service "
                + "without UseLayers, rejects all further changes and may fail to start.";
        }
    }

    private bool IsFlag(EtcdSettingChange change) => FlagPart.Of(plan.Prefix, plan.Basis.NameOf(change.Key)) is not null;

    private static IEnumerable<string> NamesIn(string? text) =>
        SealedValue.AllIn(text).Select(static value => SealedValue.TryParse(value)?.Name).OfType<string>();

    /// <summary>Rebuilds an instance's selections. If it does not tell a format, each key's extension decides.</summary>
    private static SettingNameMapper[] SelectionsOf(EtcdInstanceReport report)
    {
        IEnumerable<LayerMapping> layers = report.Sealing?.Mapping is [_, ..] mapping
            ? mapping.OfType<LayerMapping>().Where(m => report.Layers.Contains(m.Layer))
            : report.Layers.Select(layer => new LayerMapping(layer, report.Sealing?.Mapping is null ? "" : nameof(EtcdValueFormat.Raw), null));
        return
        [
            .. from m in layers
               let format = Enum.TryParse(m.Format, out EtcdValueFormat known) ? known : EtcdValueFormat.ByExtension
               let layer = WorkNames.Quote(m.Layer)
               select new SettingNameMapper(
                   layer is "" or [.., '/'] ? EtcdKeySelection.Prefix(layer, format, m.Section) : EtcdKeySelection.Key(layer, format, m.Section),
                   "/"),
        ];
    }

    private static string ConfigurationOf(EtcdInstanceReport report) =>
        string.Join('\n', report.Layers.Prepend(report.Service).Concat(report.Sealing?.Keys ?? [""])
            .Concat(report.Sealing?.Mapping?.Select(static m => $"{m}") ?? [""]));

    // The layer after "common" is that of the environment, whatever its name.
    private static bool IsShared(string key, EtcdInstanceReport[] readers) => LayerOwners.Shared.Contains(key.Split('/')[1])
        || readers.DistinctBy(static report => report.Service).Count() > 1
        || readers.Any(report => report.Layers is [var common, _, _, ..] && common.EndsWith("common/", StringComparison.Ordinal)
            && report.Layers.Take(2).Any(layer => key.StartsWith(layer, StringComparison.Ordinal)));

    private static bool IsDocument(EtcdSettingChange change) =>
        KeyExtension.FormatOf(change.Key) != EtcdValueFormat.Raw || change.NewValue?.Trim() is ['{' or '[' or '"', ..]
            || change.NewValue?.Contains(": ", StringComparison.Ordinal) == true;

    private static IEnumerable<string> NewValuesOf(EtcdSettingChange change, bool mayBeDocument = false)
    {
        if (!SealedValue.OccursIn(change.NewValue))
            return [];
        bool hasValuesInside = (mayBeDocument || IsDocument(change)) && SealedValue.AllIn(change.NewValue).Any();
        return hasValuesInside ? SealedValue.AllIn(change.NewValue).Except(SealedValue.AllIn(change.OldValue)) : [change.NewValue];
    }

    private void Require(EtcdInstanceReport? reader, string key, IEnumerable<string> values, string[]? names)
    {
        try
        {
            foreach (SealedValue value in values.Select(text => SealedValue.Parse(text, names)))
            {
                if (reader is null || plan.Waivers.HasFlag(EtcdSettingsWaivers.Check))
                    continue;
                string[] held = reader.Sealing?.Keys ?? [];
                if (!held.Contains(value.KeyId))
                    throw new FormatException(value.DescribeMissingKey(held, reader.Sealing?.Problem));
                _toOpen ??= key;
            }
        }
        catch (FormatException e)
        {
            string? whole = reader?.Layers.FirstOrDefault(layer => layer != plan.Prefix && plan.Prefix.StartsWith(layer, StringComparison.Ordinal));
            string advice = whole is null ? "" : $" It reads all of '{whole}'. Services that share a prefix need UseLayers.";
            string byReader = reader is null ? "" : $" by {reader.Service} {reader.Instance}";
            throw Refusal($"The sealed value in '{key}' {SealedValue.CannotOpen}{byReader}: {e.Message}.{advice}");
        }
    }

    private async Task<IEnumerable<EtcdEffectiveSetting>> NewSettingsOfAsync(EtcdInstanceReport report, CancellationToken cancellation)
    {
        SettingNameMapper[] selections = SelectionsOf(report);
        List<EtcdKeyValue> items = [];
        foreach (EtcdRange range in RootRanges.Of(selections))
            items.AddRange(_layers.GetValueOrDefault(range) ?? (_layers[range] = await ReadAsync(range, cancellation).ConfigureAwait(false)));
        if (Sealing.Length == 0 && !items.Exists(static item => SealedValue.OccursIn(SettingText.Decode(item.Value))))
            return [];
        long next = items.Select(static item => item.ModRevision).Append(plan.Revision).Max() + 1;
        var before = StoreView.Of(0, items);
        StoreView after = before.With(plan.Changes.Select(c =>
            (new EtcdKey(c.Key), c.NewValue is null ? null : new EtcdKeyValue(c.Key, SettingText.Encode(c.NewValue), next, next, 1))));
        var builder = new SettingsBuilder(selections, null, NullLogger.Instance);
        IReadOnlyList<EtcdEffectiveSetting> current = builder.Explain(before, new());
        EtcdEffectiveSetting[] changed = [.. builder.Explain(after, new()).ExceptBy(current.Select(Identity), Identity)];
        IEnumerable<(EtcdKey Plain, EtcdKey Sealed)> overriding =
            from old in current
            where old.SealedNames is not null
            from setting in changed
            where setting.Name.Equals(old.Name, StringComparison.OrdinalIgnoreCase) && setting.Item.Key != old.Item.Key && setting.SealedNames is null
            select (Plain: setting.Item.Key, Sealed: old.Item.Key);
        foreach ((EtcdKey plain, EtcdKey hidden) in overriding)
        {
            // A deletion writes no plaintext, although it may uncover some.
            string finding = $"{plain} is not sealed, and takes the place of the sealed value in {hidden}.";
            if (plan.Changes.Any(change => plain == change.Key))
                OnPlaintext(finding);
            else
                Warnings.Add(finding);
        }

        return changed;

        static (string, string?, string?) Identity(EtcdEffectiveSetting setting) => (setting.Name, setting.Value, setting.Problem);
    }

    private async Task<List<EtcdKeyValue>> ReadAsync(EtcdRange range, CancellationToken cancellation)
    {
        try
        {
            return await kv.ListAsync(range, null, cancellation).ToListAsync(cancellation).ConfigureAwait(false);
        }
        catch (EtcdAuthException)
        {
            // An editor needs no permission for other layers. Unreadable layers are assumed to override nothing.
            return [.. plan.Basis.Items.Values.Where(item => range.Contains(item.Key))];
        }
    }
}
