using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Tracking;

/// <summary>What one reader has done with one name. Versions are those of <see cref="ChangeLog"/>; 0 means never.</summary>
internal sealed record SettingUse(SettingReader Reader)
{
    /// <summary>The value that it got last; null if the provider had none.</summary>
    public string? Value { get; init; }

    /// <summary>Whether it got another value before.</summary>
    public bool HasDiffered { get; init; }

    public long ReadAt { get; init; }

    /// <summary>When it last listed the children.</summary>
    public long ListedAt { get; init; }
}

/// <summary>Records who reads which settings of one source, and when. Thread-safe; a repeated read allocates nothing.</summary>
internal sealed class ReadTracker
{
    // Applications may build the names of settings and options from requests. Names without a value must not crowd out the settings.
    private const int NamesMax = 32_768;
    private const int MissingNamesMax = 8_192;
    private const int NameLengthMax = 512;
    private const int ReadersPerNameMax = 64;
    private const int OptionsMax = 8_192;

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, SettingUse[]> _uses = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<SettingReader, long> _builtAt = new();
    private int _count;
    private bool _isFull;

    /// <summary>Raised when something new is recorded.</summary>
    public event Action? Changed;

    public ChangeLog Changes { get; } = new();

    /// <summary>Whether the host has started, which ends the startup code.</summary>
    public bool HasStarted { get; set; }

    /// <summary>The names that anything has asked for.</summary>
    public IEnumerable<string> ReadNames =>
        _uses.Where(static pair => Array.Exists(pair.Value, static use => use.ReadAt > 0)).Select(static pair => pair.Key);

    public SettingUse[] this[string name] => _uses.GetValueOrDefault(name, []);

    public bool MayHaveMissed(string name) => Volatile.Read(ref _isFull) || name.Length > NameLengthMax;

    /// <summary>The version from which a reader's latest options were built; 0 if it has none.</summary>
    public long BuiltAt(SettingReader reader) => _builtAt.TryGetValue(reader, out long version) ? version : 0;

    /// <summary>The uses of the sections that contain a name.</summary>
    public IEnumerable<SettingUse> Around(string name)
    {
        for (string? section = ConfigurationPath.GetParentPath(name); section is not null; section = ConfigurationPath.GetParentPath(section))
        {
            foreach (SettingUse use in this[section])
                yield return use;
        }
    }

    /// <summary>The application's options that have asked for some settings, or for sections that contain them.</summary>
    public OptionsName[] OptionsThatRead(IEnumerable<string> names) =>
    [
        .. names.SelectMany(name => this[name].Concat(Around(name))).Where(static use => use.Reader.Kind != ReaderKind.Validation)
            .Select(static use => use.Reader.Options).OfType<OptionsName>().Distinct(),
    ];

    public void OnRead(SettingReader? reader, string name, string? value, long version) =>
        Record(reader, name, value, isListing: false, exists: value is not null, version);

    public void OnListed(SettingReader? reader, string section, bool isEmpty, long version) =>
        Record(reader, section, null, isListing: true, exists: !isEmpty, version);

    public void OnBuilt(SettingReader reader, long version)
    {
        if (reader.Kind == ReaderKind.Validation || BuiltAt(reader) >= version)
            return;
        lock (_gate)
        {
            if (BuiltAt(reader) is var known && known < version && (known > 0 || _builtAt.Count < OptionsMax))
                _builtAt[reader] = version;
        }

        Changed?.Invoke();
    }

    /// <summary>Records that a monitor's cache no longer has the options.</summary>
    public void OnDropped(SettingReader reader) => _builtAt.TryRemove(reader, out _);

    private static int IndexOf(SettingUse[] uses, SettingReader reader)
    {
        int index = uses.Length - 1;
        while (index >= 0 && uses[index].Reader != reader)
            index--;
        return index;
    }

    private void Record(SettingReader? reader, string name, string? value, bool isListing, bool exists, long version)
    {
        if (reader?.Kind == ReaderKind.Provider || name.Length > NameLengthMax)
            return;
        SettingUse[] uses = this[name];
        if (uses.Length == 0 && Volatile.Read(ref _count) >= (exists ? NamesMax : MissingNamesMax))
        {
            if (!Interlocked.Exchange(ref _isFull, true))
                Changed?.Invoke();
            return;
        }

        // Beyond the bound, options count as other code.
        if (reader is null || (uses.Length >= ReadersPerNameMax && IndexOf(uses, reader) < 0))
            reader = reader?.Kind == ReaderKind.Validation ? null : HasStarted ? SettingReader.Direct : SettingReader.Startup;
        if (reader is null || (IndexOf(uses, reader) is >= 0 and int known && (isListing ? uses[known].ListedAt : uses[known].ReadAt) >= version))
            return;

        lock (_gate)
        {
            uses = this[name];
            int index = IndexOf(uses, reader);
            SettingUse use = index < 0 ? new(reader) : uses[index];
            use = isListing ? use with { ListedAt = Math.Max(use.ListedAt, version) }
                : use.ReadAt > version ? use
                : use with { Value = value, ReadAt = version, HasDiffered = use.HasDiffered || (use.ReadAt > 0 && use.Value != value) };
            SettingUse[] next = index < 0 ? [.. uses, use] : [.. uses];
            next[index < 0 ? ^1 : index] = use;
            _count += uses.Length == 0 ? 1 : 0;
            _uses[name] = next;
        }

        Changed?.Invoke();
    }
}
