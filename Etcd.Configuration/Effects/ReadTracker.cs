using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Validation;

namespace Etcd.Configuration.Effects;

/// <summary>
/// Records what the application reads from one provider. Safe for concurrent use; a repeated read takes no lock and allocates nothing.
/// <para><c>AsEnumerable</c> and <c>GetDebugView</c> ask for the children of each setting right after its value, which the binder does not do
/// for a value that it uses. Such a read is taken back, except in options: the log levels are bound in that way.</para>
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "Settings stay readable after disposal.")]
internal sealed class ReadTracker(CallOuts callOuts, Action onNews)
{
    // Applications may build names from requests. Those without a value must not crowd out the settings.
    private const int NamesMax = 32_768;
    private const int MissingNamesMax = 8_192;
    private const int NameLengthMax = 512;

    private readonly ConcurrentDictionary<string, Usage> _names = new(StringComparer.OrdinalIgnoreCase);
    private readonly ThreadLocal<Cursor> _cursor = new(static () => new Cursor());
    private int _count;
    private volatile bool _isFull;

    public HostPhase Phase { get; set; }

    public IEnumerable<string> ReadNames => _names.Where(static pair => pair.Value.IsRead).Select(static pair => pair.Key);

    public Usage this[ReadOnlySpan<char> name] => _names.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(name, out Usage? usage) ? usage : Usage.None;

    public bool MayHaveMissed(string name) => _isFull || name.Length > NameLengthMax;

    public void OnRead(string name, string? value)
    {
        OptionsBinding? binding = OptionsBinding.Current;
        if (IsOurs(binding))
            return;
        Usage? before, after;
        do
        {
            before = Admit(name, value is null ? MissingNamesMax : NamesMax);
            if (before is null)
                return;
            after = before.AfterRead(value, Phase, binding, callOuts.IsOnThisThread);
        }
        while (!TryReplace(name, before, after));

        if (binding is not null)
            return;
        Cursor cursor = _cursor.Value!;
        cursor.WalksAll &= cursor.Last is null;
        cursor.Last = (name, !string.IsNullOrEmpty(value), before, after);
    }

    public void OnListed(string? section, bool isEmpty, long version)
    {
        OptionsBinding? binding = OptionsBinding.Current;
        if (IsOurs(binding) || (binding is null && TakeBackIfEnumerated(section)) || section is null)
            return;
        while (Admit(section, isEmpty ? MissingNamesMax : NamesMax) is { } before)
        {
            if (TryReplace(section, before, before.AfterListing(isEmpty, version, Phase, binding)))
                return;
        }
    }

    // Options that a validator depends on may be kept, although a trial has created them.
    private static bool IsOurs(OptionsBinding? binding) => OwnReads.AreRunning || ((Trial.IsRunning || CallOuts.IsChecking) && binding?.Keeper is null);

    private bool TakeBackIfEnumerated(string? section)
    {
        Cursor cursor = _cursor.Value!;
        (string Name, bool HasValue, Usage Before, Usage After)? last = cursor.Last;
        cursor.Last = null;
        cursor.WalksAll |= section is null;
        if (last is not { } read || read.Name != section || !(read.HasValue || cursor.WalksAll))
            return false;
        // Without a value, the binder looks the same as a dump.
        bool isDump = cursor.WalksAll && read.HasValue;
        TryReplace(read.Name, read.After, isDump || read.Before.IsEnumerated ? read.Before : read.Before with { IsEnumerated = true });
        return true;
    }

    private Usage? Admit(string name, int limit)
    {
        if (_names.TryGetValue(name, out Usage? known) || name.Length > NameLengthMax)
            return known;
        if (Volatile.Read(ref _count) < limit)
        {
            Interlocked.Increment(ref _count);
            return _names.GetOrAdd(name, Usage.None);
        }

        if (!_isFull)
        {
            _isFull = true;
            onNews();
        }

        return null;
    }

    private bool TryReplace(string name, Usage before, Usage after)
    {
        if (ReferenceEquals(before, after))
            return true;
        bool isReplaced = _names.TryUpdate(name, after, before);
        onNews();
        return isReplaced;
    }

    private sealed class Cursor
    {
        /// <summary>The thread's latest read, unless it has listed a section since.</summary>
        public (string Name, bool HasValue, Usage Before, Usage After)? Last { get; set; }

        /// <summary>Whether it has listed the root, and a section after each read since.</summary>
        public bool WalksAll { get; set; }
    }
}
