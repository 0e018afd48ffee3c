using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Validation;

namespace Etcd.Configuration.Reporting;

/// <summary>
/// Records which readers read which settings of one source. Safe for concurrent use; a frequently repeated read allocates
/// nothing.
/// <para><c>AsEnumerable</c> and <c>GetDebugView</c> ask for the children of each setting right after its value, which the
/// binder does not do for a value that it uses. Such a read is attributed to an enumerator, except during options binding,
/// because the log levels are bound in that way.</para>
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "Settings stay readable after disposal.")]
internal sealed class ReadTracker
{
    // Applications may build names from requests. Those without a value must not crowd out the settings.
    private const int NamesMax = 32_768;
    private const int MissingNamesMax = 8_192;
    private const int NameLengthMax = 512;

    private readonly ConcurrentDictionary<string, SettingUsage> _names = new(StringComparer.OrdinalIgnoreCase);
    private readonly ThreadLocal<Cursor> _cursor = new(static () => new Cursor());
    private int _count;
    private volatile bool _isFull;

    /// <summary>Raised when something new is recorded.</summary>
    public event Action? Changed;

    /// <summary>
    /// The kind of reader to which reads outside options binding are attributed now: Building, then Starting, then Direct.
    /// </summary>
    public ReaderKind Phase { get; set; }

    public OneTimeReads OneTime { get; } = new();

    public IEnumerable<string> ReadNames => _names.Where(static pair => pair.Value.IsRead).Select(static pair => pair.Key);

    public SettingUsage this[ReadOnlySpan<char> name] => _names.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(name, out SettingUsage? settingUsage) ? settingUsage : SettingUsage.None;

    public bool MayHaveMissed(string name) => _isFull || name.Length > NameLengthMax;

    public void OnRead(string name, string? value, OptionsBinding? binding, bool isListener)
    {
        if (ReaderOf(binding, isListener) is not { } settingReader)
            return;

        SettingUsage? before, after;
        do
        {
            before = Admit(name, value is null ? MissingNamesMax : NamesMax);
            if (before is null)
                return;
            after = before.AfterRead(settingReader, value);
        }
        while (!TryReplace(name, before, after));

        if (binding is not null)
            return;

        // The feature manager reads a flag once for each change.
        string? site = settingReader.Kind == ReaderKind.Direct && !FlagValues.IsFlag(name) ? OneTime.Add(name, value) : null;
        if (site is not null)
            Changed?.Invoke();
        Cursor cursor = _cursor.Value!;
        cursor.WalksAll &= cursor.Last is null;
        cursor.Last = (name, value, before, after, site);
    }

    public void OnListed(string? section, bool isEmpty, long version, OptionsBinding? binding, bool isListener)
    {
        if (ReaderOf(binding, isListener) is not { } settingReader || (binding is null && TakeBackIfEnumerated(section)) || section is null)
            return;

        while (Admit(section, isEmpty ? MissingNamesMax : NamesMax) is { } before)
        {
            if (TryReplace(section, before, before.AfterListing(settingReader, isEmpty, version)))
                return;
        }
    }

    public void OnAssigned(string name)
    {
        while (Admit(name, MissingNamesMax) is { } before)
        {
            if (TryReplace(name, before, before.AfterAssignment()))
                return;
        }
    }

    /// <returns>Null for a provider's own reads.</returns>
    private SettingReader? ReaderOf(OptionsBinding? binding, bool isListener)
    {
        // Ignore reads during validation, except those of cached options. Options that a validator depends on may be kept afterward.
        if (InternalReadScope.IsActive || ((ValidationScope.IsRunning || UserCallbackRunner.IsDetached) && binding?.SettingReader.Kind is null or ReaderKind.Snapshot))
            return null;
        return binding?.SettingReader ?? SettingReader.Of(
            isListener ? ReaderKind.Listener : Phase == ReaderKind.Starting && OneTimeReads.IsInWorker() ? ReaderKind.Direct : Phase);
    }

    private bool TakeBackIfEnumerated(string? section)
    {
        Cursor cursor = _cursor.Value!;
        (string Name, string? Value, SettingUsage Before, SettingUsage After, string? Site)? last = cursor.Last;
        cursor.Last = null;
        cursor.WalksAll |= section is null;
        if (last is not { } read || read.Name != section || (string.IsNullOrEmpty(read.Value) && !cursor.WalksAll))
            return false;

        if (read.Site is not null)
            OneTime.TakeBack(read.Name, read.Site);

        // For a setting without a value, a read by the binder looks the same as a configuration dump.
        bool isDump = cursor.WalksAll && !string.IsNullOrEmpty(read.Value);
        TryReplace(read.Name, read.After, isDump ? read.Before : read.Before.AfterRead(SettingReader.Of(ReaderKind.Enumerator), read.Value));
        return true;
    }

    private SettingUsage? Admit(string name, int limit)
    {
        if (_names.TryGetValue(name, out SettingUsage? known) || name.Length > NameLengthMax)
            return known;
        if (Volatile.Read(ref _count) < limit)
        {
            Interlocked.Increment(ref _count);
            return _names.GetOrAdd(name, SettingUsage.None);
        }

        if (!_isFull)
        {
            _isFull = true;
            Changed?.Invoke();
        }

        return null;
    }

    private bool TryReplace(string name, SettingUsage before, SettingUsage after)
    {
        if (ReferenceEquals(before, after))
            return true;
        bool isReplaced = _names.TryUpdate(name, after, before);
        Changed?.Invoke();
        return isReplaced;
    }

    private sealed class Cursor
    {
        /// <summary>The thread's latest read, unless it has listed a section since.</summary>
        public (string Name, string? Value, SettingUsage Before, SettingUsage After, string? Site)? Last { get; set; }

        /// <summary>Whether it has listed the root, and a section after each read since.</summary>
        public bool WalksAll { get; set; }
    }
}
