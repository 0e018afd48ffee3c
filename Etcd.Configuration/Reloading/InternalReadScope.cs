namespace Etcd.Configuration.Reloading;

/// <summary>
/// Marks this thread's configuration reads as internal, so that they do not count as the application's. A provider uses it
/// while it inspects the other sources, which may be etcd providers too.
/// </summary>
internal readonly ref struct InternalReadScope : IDisposable
{
    [ThreadStatic]
    private static int _depth;

    public static bool IsActive => _depth > 0;

    public static InternalReadScope Begin()
    {
        _depth++;
        return default;
    }

    public void Dispose() => _depth--;
}
