using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Tracking;

/// <summary>
/// A stretch of this thread's work, such as building an options object, that gets one revision from each provider. Its reads
/// belong to one reader. An inner scope may get a later revision, because what it builds may be cached on its own.
/// </summary>
internal sealed class ReadScope : IDisposable
{
    [ThreadStatic]
    private static ReadScope? _current;

    private readonly ReadScope? _outer = _current;
    private PinnedSettings? _pins;

    /// <param name="reader">Null for the application's code outside options.</param>
    public ReadScope(SettingReader? reader) => (Reader, _current) = (reader, this);

    public static ReadScope? Current => _current;

    public SettingReader? Reader { get; }

    /// <summary>Lets this thread see what it has just assigned or loaded.</summary>
    public static void Unpin()
    {
        for (ReadScope? scope = _current; scope is not null; scope = scope._outer)
            scope._pins = null;
    }

    /// <summary>Returns the settings that a provider had at this scope's first read.</summary>
    public SettingsLookup Pin(object provider, SettingsLookup current, ReadTracker? tracker)
    {
        for (PinnedSettings? pin = _pins; pin is not null; pin = pin.Next)
        {
            if (pin.Provider == provider)
                return pin.Settings;
        }

        _pins = new(provider, current, tracker, _pins);
        return current;
    }

    /// <summary>Records that the reader's options now exist.</summary>
    public void OnBuilt()
    {
        for (PinnedSettings? pin = _pins; pin is not null; pin = pin.Next)
            pin.Tracker?.OnBuilt(Reader!, pin.Settings.Version);
    }

    public void Dispose() => _current = _outer;

    private sealed record PinnedSettings(object Provider, SettingsLookup Settings, ReadTracker? Tracker, PinnedSettings? Next);
}
