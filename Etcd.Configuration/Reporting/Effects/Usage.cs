using System.Collections.Immutable;
using Etcd.Configuration.Core;
using Etcd.Configuration.Validation;

namespace Etcd.Configuration.Reporting;

/// <param name="Value">The value that a reader got last; null if this provider had none.</param>
/// <param name="HasDiffered">Whether it got another one before.</param>
internal sealed record Read(string? Value, bool HasDiffered);

/// <param name="WasEmpty">Whether the section had no children.</param>
/// <param name="Version">The <see cref="SettingsVersion"/> at which a reader last listed them.</param>
internal sealed record Listing(bool WasEmpty, long Version);

/// <summary>
/// Records which readers have read or listed one name. Immutable. Each method returns the same instance if there is nothing new
/// to record.
/// </summary>
internal sealed class Usage(ImmutableDictionary<Reader, Read> reads, ImmutableDictionary<Reader, Listing> listings, bool isAssigned = false)
{
    // Further readers are recorded together as options with an unknown holder.
    private const int ReadersMax = 64;

    public static Usage None { get; } = new([], []);

    public ImmutableDictionary<Reader, Read> Reads => reads;

    public ImmutableDictionary<Reader, Listing> Listings => listings;

    public bool IsAssigned => isAssigned;

    public bool IsRead => reads.Count > (IsReadBy(ReaderKind.Enumerator) ? 1 : 0);

    public bool IsReadBy(ReaderKind kind) => reads.ContainsKey(Reader.Of(kind));

    public Usage AfterRead(Reader reader, string? value) =>
        reads.TryGetValue(reader = Admit(reads, reader), out Read? last) && last.Value == value
            ? this
            : new(reads.SetItem(reader, new(value, HasDiffered: last is not null)), listings, isAssigned);

    public Usage AfterListing(Reader reader, bool isEmpty, long version) =>
        listings.GetValueOrDefault(reader = Admit(listings, reader)) is { } last && (last.WasEmpty, last.Version) == (isEmpty, version)
            ? this
            : new(reads, listings.SetItem(reader, new(isEmpty, version)), isAssigned);

    public Usage AfterAssignment() => isAssigned ? this : new(reads, listings, isAssigned: true);

    private static Reader Admit<T>(ImmutableDictionary<Reader, T> known, Reader reader) =>
        reader.Options is null || known.Count < ReadersMax || known.ContainsKey(reader) ? reader : Reader.Of(ReaderKind.Factory);
}
