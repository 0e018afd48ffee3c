namespace Etcd.Server.Primitives;

/// <summary>
/// Allocates large arrays. The server executable replaces the default, because it has the heap to itself. Thread-safe.
/// </summary>
internal class LargeArrayAllocator
{
    /// <summary>Smaller arrays are ordinary objects to the runtime.</summary>
    public const int LargeBytes = 80 * 1024;

    public static LargeArrayAllocator Current { get; set; } = new();

    /// <summary>Allocates an array whose content is undefined.</summary>
    public static byte[] Bytes(int length) => length < LargeBytes ? new byte[length] : Current.Allocate(length);

    public static byte[] Copy(ReadOnlySpan<byte> bytes)
    {
        byte[] copy = Bytes(bytes.Length);
        bytes.CopyTo(copy);
        return copy;
    }

    /// <summary>Announces that this many bytes are about to be allocated by other means.</summary>
    public static void Expect(long bytes)
    {
        if (bytes >= LargeBytes)
            Current.CollectIfNeeded();
    }

    protected virtual byte[] Allocate(int length) => new byte[length];

    protected virtual void CollectIfNeeded()
    {
    }
}
