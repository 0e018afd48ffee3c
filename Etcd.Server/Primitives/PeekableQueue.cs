using System.Diagnostics.CodeAnalysis;

namespace Etcd.Server.Primitives;

/// <summary>
/// A queue whose reader looks at an item before it takes it. Once peeked, a ConcurrentQueue keeps its removed items alive until a whole segment
/// is used up, which may be thousands of items later. Thread-safe.
/// </summary>
internal sealed class PeekableQueue<T>
{
    private readonly Lock _gate = new();
    private readonly Queue<T> _items = new();
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public bool IsEmpty => Count == 0;

    public void Enqueue(T item)
    {
        lock (_gate)
        {
            _items.Enqueue(item);
            Interlocked.Increment(ref _count);
        }
    }

    public bool TryPeek([MaybeNullWhen(false)] out T item)
    {
        item = default;
        if (IsEmpty)
            return false;

        lock (_gate)
            return _items.TryPeek(out item);
    }

    public bool TryDequeue([MaybeNullWhen(false)] out T item)
    {
        lock (_gate)
        {
            bool found = _items.TryDequeue(out item);
            Volatile.Write(ref _count, _items.Count);
            return found;
        }
    }

    public T[] ToArray()
    {
        lock (_gate)
            return [.. _items];
    }
}
