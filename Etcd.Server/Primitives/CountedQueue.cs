using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;

namespace Etcd.Server.Primitives;

/// <summary>
/// A concurrent queue that is mostly found empty. <see cref="ConcurrentQueue{T}"/> reads six cache lines to tell that, and a thread that has
/// just woken up misses all of them; this reads one. Thread-safe.
/// </summary>
internal sealed class CountedQueue<T>
{
    private readonly ConcurrentQueue<T> _items = new();

    // Never less than the number of items: it rises before an item is added, and falls after one was taken.
    private int _count;

    /// <summary>Includes the items that are just being added or taken.</summary>
    public int Count => Volatile.Read(ref _count);

    public bool IsEmpty => Count == 0 || _items.IsEmpty;

    public void Enqueue(T item)
    {
        Interlocked.Increment(ref _count);
        _items.Enqueue(item);
    }

    public bool TryDequeue([MaybeNullWhen(false)] out T item)
    {
        item = default;
        if (Count == 0 || !_items.TryDequeue(out item))
            return false;

        Interlocked.Decrement(ref _count);
        return true;
    }
}
