namespace Etcd.Configuration.Core;

/// <summary>Marks this thread's reads as those of a provider that inspects the other sources, which may be etcd providers too.</summary>
internal readonly ref struct OwnReads : IDisposable
{
    [ThreadStatic]
    private static int _depth;

    public static bool AreRunning => _depth > 0;

    public static OwnReads Begin()
    {
        _depth++;
        return default;
    }

    public void Dispose() => _depth--;
}
