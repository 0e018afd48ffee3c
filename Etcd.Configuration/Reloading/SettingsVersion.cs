namespace Etcd.Configuration.Reloading;

/// <summary>Orders the replacements of visible settings among all providers of the process. Versions are even.</summary>
internal static class SettingsVersion
{
    private static long _current;

    /// <summary>Whoever has seen this version also sees all settings up to it.</summary>
    public static long Current => Volatile.Read(ref _current);

    /// <summary>Call it after the settings have become visible.</summary>
    public static long Next() => Interlocked.Add(ref _current, 2);
}
