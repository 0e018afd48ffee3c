using System.Runtime.InteropServices;

namespace Etcd.TestKit.Disk;

/// <summary>The content of a simulated file: what readers see, what is durable, and the changes between.</summary>
internal sealed class SimInode
{
    private readonly List<Change> _unsynced = [];
    private readonly List<byte> _content = [];
    private List<byte> _durable = [];

    public SimInode()
    {
    }

    public SimInode(byte[] content)
    {
        _content = [.. content];
        _durable = [.. content];
    }

    public Span<byte> Content => CollectionsMarshal.AsSpan(_content);

    /// <summary>The directory in which it was last opened, or to which it was moved since.</summary>
    public SimDirectory? Directory { get; set; }

    public long Length => Content.Length;

    public void Write(ReadOnlySpan<byte> data, long offset) => Make(new Change(offset, data.ToArray(), null));

    public void SetLength(long length) => Make(new Change(0, [], length));

    public void Sync()
    {
        foreach (Change change in _unsynced)
            change.ApplyTo(_durable);

        _unsynced.Clear();
    }

    /// <summary>
    /// Behaves like the kernel after a failed write-back: some pages are on the disk, but none is dirty any more, so no later sync writes the others.
    /// </summary>
    public void FailSync(Random random)
    {
        _durable = [.. Survivor(random, CrashKind.Torn)];
        _unsynced.Clear();
    }

    /// <summary>Changes the durable data directly, like bit rot.</summary>
    public void Damage(long offset, byte value)
    {
        Content[(int)offset] = value;
        if (offset < _durable.Count)
            _durable[(int)offset] = value;
    }

    /// <summary>
    /// The file after a power failure at this moment. Each sector, and the length, independently has its state of some moment since the last sync.
    /// </summary>
    public byte[] Survivor(Random random, CrashKind kind)
    {
        if (kind == CrashKind.NothingUnsynced || _unsynced.Count == 0)
            return [.. _durable];

        if (kind == CrashKind.EverythingUnsynced)
            return [.. Content];

        return Torn(random);
    }

    private byte[] Torn(Random random)
    {
        List<byte> file = [.. _durable];
        List<byte[]> moments = [[.. file]];
        foreach (Change change in _unsynced)
        {
            change.ApplyTo(file);
            moments.Add([.. file]);
        }

        byte[] result = new byte[moments[random.Next(moments.Count)].Length];
        for (int at = 0; at < result.Length; at += SimDisk.SectorBytes)
        {
            byte[] moment = moments[random.Next(moments.Count)];
            int count = Math.Min(SimDisk.SectorBytes, Math.Min(result.Length, moment.Length) - at);
            if (count > 0)
                moment.AsSpan(at, count).CopyTo(result.AsSpan(at));
        }

        return result;
    }

    private void Make(Change change)
    {
        change.ApplyTo(_content);
        _unsynced.Add(change);
    }

    private readonly record struct Change(long Offset, byte[] Data, long? NewLength)
    {
        public void ApplyTo(List<byte> file)
        {
            int before = file.Count;
            CollectionsMarshal.SetCount(file, checked((int)(NewLength ?? Math.Max(before, Offset + Data.Length))));
            Span<byte> bytes = CollectionsMarshal.AsSpan(file);
            // The list still holds the bytes that were truncated.
            bytes[Math.Min(before, bytes.Length)..].Clear();
            Data.CopyTo(bytes[(int)Offset..]);
        }
    }
}
