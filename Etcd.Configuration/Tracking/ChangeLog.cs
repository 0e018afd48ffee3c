using System.Collections.Concurrent;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Tracking;

/// <summary>How a setting has changed since the process started.</summary>
/// <param name="First">The version of its first change.</param>
/// <param name="Last">The version of its latest change.</param>
/// <param name="Keys">The keys that it came from before and after those changes.</param>
internal sealed record SettingChange(long First, long Last, string[] Keys);

/// <summary>Numbers the versions of the settings that a process has had, and records which names changed in them. Thread-safe.</summary>
internal sealed class ChangeLog
{
    // Of settings that were added and deleted again.
    private const int RememberedMax = 1_024;

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, SettingChange> _changes = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<string, bool> _assigned = new(StringComparer.OrdinalIgnoreCase);
    private SettingsSnapshot? _latest;
    private long _version;

    /// <summary>The values that the process started with.</summary>
    public IDictionary<string, string?> Start { get; private set; } = SettingsSnapshot.Empty().Values;

    /// <summary>Whether a key that was deleted may be missing from <see cref="All"/>.</summary>
    public bool OmitsDeletions { get; private set; }

    public IEnumerable<KeyValuePair<string, SettingChange>> All => _changes;

    public SettingChange? this[string name] => _changes.GetValueOrDefault(name);

    public bool IsAssigned(string name) => _assigned.ContainsKey(name);

    /// <summary>Records that the application has set a value in code.</summary>
    public void OnAssigned(string name) => _assigned[name] = true;

    /// <summary>Records settings before they become visible, and returns their version.</summary>
    public long Add(SettingsSnapshot settings)
    {
        lock (_gate)
        {
            long version = ++_version;
            SettingsSnapshot before = _latest ?? settings;
            (Start, _latest) = (_latest is null ? settings.Values : Start, settings);
            List<string> changed = settings.ChangedSince(before);

            // A whole list changes with its items, although its marker stays the same.
            foreach (string name in changed.Concat(changed.SelectMany(name => WholeList.AllAround(name, settings.Values))))
            {
                SettingChange? known = this[name];
                string?[] keys = [.. known?.Keys ?? [], before.KeyOf(name), settings.KeyOf(name)];
                _changes[name] = new(known?.First ?? version, version, [.. keys.OfType<string>().Distinct()]);

                // A last known good file may have values without their keys.
                OmitsDeletions |= before.View is null && before.Values.ContainsKey(name) && !settings.Values.ContainsKey(name);
            }

            if (_changes.Count > Start.Count + settings.Values.Count + RememberedMax)
                ForgetAddedAndDeleted(settings);
            return version;
        }
    }

    private void ForgetAddedAndDeleted(SettingsSnapshot settings)
    {
        OmitsDeletions = true;
        foreach (string name in _changes.Keys.Where(name => !Start.ContainsKey(name) && !settings.Values.ContainsKey(name)))
            _changes.TryRemove(name, out _);
    }
}
