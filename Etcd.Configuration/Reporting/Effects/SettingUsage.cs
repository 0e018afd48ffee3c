using System.Collections.Immutable;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Validation;

namespace Etcd.Configuration.Reporting;

/// <param name="Value">The value that a reader got last; null if this provider had none.</param>
/// <param name="HasDiffered">Whether it got another one before.</param>
internal sealed record RecordedRead(string? Value, bool HasDiffered);

/// <param name="WasEmpty">Whether the section had no children.</param>
/// <param name="Version">The <see cref="SettingsVersion"/> at which a reader last listed them.</param>
internal sealed record RecordedListing(bool WasEmpty, long Version);

/// <summary>
/// Records which readers have read or listed one name. Immutable. Each method returns the same instance if there is nothing new
/// to record.
/// </summary>
internal sealed class SettingUsage(ImmutableDictionary<SettingReader, RecordedRead> reads, ImmutableDictionary<SettingReader, RecordedListing> listings, bool isAssigned = false)
{
    // Further readers are recorded together as options with an unknown holder.
    private const int ReadersMax = 64;

    public static SettingUsage None { get; } = new([], []);

    public ImmutableDictionary<SettingReader, RecordedRead> Reads => reads;

    public ImmutableDictionary<SettingReader, RecordedListing> Listings => listings;

    public bool IsAssigned => isAssigned;

    public bool IsRead => reads.Count > (IsReadBy(ReaderKind.Enumerator) ? 1 : 0);

    public bool IsReadBy(ReaderKind kind) => reads.ContainsKey(SettingReader.Of(kind));

    public SettingUsage AfterRead(SettingReader settingReader, string? value) =>
        reads.TryGetValue(settingReader = Admit(reads, settingReader), out RecordedRead? last) && last.Value == value
            ? this
            : new(reads.SetItem(settingReader, new(value, HasDiffered: last is not null)), listings, isAssigned);

    public SettingUsage AfterListing(SettingReader settingReader, bool isEmpty, long version) =>
        listings.GetValueOrDefault(settingReader = Admit(listings, settingReader)) is { } last && (last.WasEmpty, last.Version) == (isEmpty, version)
            ? this
            : new(reads, listings.SetItem(settingReader, new(isEmpty, version)), isAssigned);

    public SettingUsage AfterAssignment() => isAssigned ? this : new(reads, listings, isAssigned: true);

    private static SettingReader Admit<T>(ImmutableDictionary<SettingReader, T> known, SettingReader settingReader) =>
        settingReader.Options is null || known.Count < ReadersMax || known.ContainsKey(settingReader) ? settingReader : SettingReader.Of(ReaderKind.Factory);
}
