using System.Buffers.Binary;
using Etcd.Server.Io;
using Etcd.Server.Primitives;

namespace Etcd.Server.Storage.Disk;

/// <summary>The position of a checkpoint in the raft log.</summary>
/// <param name="Index">The last applied entry.</param>
/// <param name="Term">Its term.</param>
internal readonly record struct CheckpointMark(LogIndex Index, Term Term);

/// <summary>A record of state other than keys, in etcd's own encoding.</summary>
/// <param name="Bucket">The etcd bucket that holds it.</param>
/// <param name="Key">Its key in the bucket.</param>
/// <param name="Value">Its value.</param>
internal readonly record struct MetaRecord(string Bucket, byte[] Key, byte[] Value);

/// <summary>A run of records, as the manifest lists it.</summary>
/// <param name="File">The segment file's id.</param>
/// <param name="Place">Its place in the file.</param>
/// <param name="First">The first record's revision.</param>
/// <param name="Dead">Which records are dead; null if none.</param>
internal readonly record struct ManifestExtent(ulong File, ExtentPlace Place, Revision First, ulong[]? Dead);

/// <summary>
/// One complete state of the store. Anything in the folder that the manifest does not name is ignored. A new manifest is written next to the
/// old one and renamed over it once all that it names is durable.
/// </summary>
internal sealed record Manifest
{
    public ulong ClusterId { get; init; }

    public MemberId Member { get; init; }

    /// <summary>Where the state stands in the raft log.</summary>
    public CheckpointMark Mark { get; init; }

    public long Revision { get; init; }

    /// <summary>All state other than keys.</summary>
    public required IReadOnlyList<MetaRecord> Meta { get; init; }

    /// <summary>The runs in history order.</summary>
    public required IReadOnlyList<ManifestExtent> Extents { get; init; }

    /// <summary>Encodes the manifest, including its head.</summary>
    public byte[] Encode()
    {
        var to = new ByteWriter(64 * 1024);
        to.Take(StoreFormat.ManifestHeadBytes);
        to.WriteFixed64(ClusterId);
        to.WriteFixed64(Member.Value);
        to.WriteVarint(Mark.Index.Value);
        to.WriteVarint(Mark.Term.Value);
        to.WriteVarint((ulong)Revision);
        to.WriteVarint((ulong)Meta.Count);
        foreach (MetaRecord record in Meta)
        {
            to.WriteBytes(System.Text.Encoding.Latin1.GetBytes(record.Bucket));
            to.WriteBytes(record.Key);
            to.WriteBytes(record.Value);
        }

        to.WriteVarint((ulong)Extents.Count);
        foreach (ManifestExtent extent in Extents)
            Write(to, extent);

        byte[] bytes = to.Written.ToArray();
        Span<byte> body = bytes.AsSpan(StoreFormat.ManifestHeadBytes);
        StoreFormat.ManifestMagic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), StoreFormat.Version);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(12), Crc32C.Append(0, body));
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(16), (ulong)body.Length);
        return bytes;
    }

    /// <summary>Decodes a manifest.</summary>
    /// <param name="bytes">The whole file.</param>
    /// <param name="path">The file's path, for error messages.</param>
    /// <exception cref="StoreException">It is corrupt, or its version is unknown.</exception>
    public static Manifest Decode(ReadOnlySpan<byte> bytes, string path)
    {
        Check(bytes, path);
        try
        {
            return Read(bytes[StoreFormat.ManifestHeadBytes..]);
        }
        catch (InvalidDataException e)
        {
            throw new StoreException(StoreError.Corrupt, "store: " + e.Message, path, 0);
        }
    }

    /// <summary>Checks the head and checksum of a manifest.</summary>
    /// <param name="bytes">The whole file.</param>
    /// <param name="path">The file's path, for error messages.</param>
    /// <exception cref="StoreException">It is corrupt, or its version is unknown.</exception>
    public static void Check(ReadOnlySpan<byte> bytes, string path)
    {
        if (bytes.Length < StoreFormat.ManifestHeadBytes || !bytes[..8].SequenceEqual(StoreFormat.ManifestMagic))
            throw new StoreException(StoreError.Corrupt, "store: this is not the beginning of a manifest", path, 0);

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        if (version != StoreFormat.Version)
        {
            throw new StoreException(
                StoreError.UnknownVersion, $"store: format version {version} is not known; a newer release wrote the file, or it is corrupt", path);
        }

        ReadOnlySpan<byte> body = bytes[StoreFormat.ManifestHeadBytes..];
        if ((ulong)body.Length != BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..])
            || Crc32C.Append(0, body) != BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]))
        {
            throw new StoreException(StoreError.Corrupt, "store: checksum mismatch of the manifest", path, 0);
        }
    }

    private static Manifest Read(ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        ulong cluster = reader.ReadFixed64();
        var member = new MemberId(reader.ReadFixed64());
        var mark = new CheckpointMark(new LogIndex(reader.ReadVarint()), new Term(reader.ReadVarint()));
        long revision = (long)reader.ReadVarint();
        var meta = new List<MetaRecord>();
        for (int left = reader.ReadInt(); left > 0; left--)
        {
            meta.Add(new MetaRecord(
                System.Text.Encoding.Latin1.GetString(reader.ReadBytes()), reader.ReadBytes().ToArray(), reader.ReadBytes().ToArray()));
        }

        var extents = new List<ManifestExtent>();
        for (int left = reader.ReadInt(); left > 0; left--)
            extents.Add(ReadExtent(ref reader));

        return new Manifest
        {
            ClusterId = cluster,
            Member = member,
            Mark = mark,
            Revision = revision,
            Meta = meta,
            Extents = extents,
        };
    }

    private static void Write(ByteWriter to, in ManifestExtent extent)
    {
        to.WriteVarint(extent.File);
        to.WriteVarint((ulong)extent.Place.Offset);
        to.WriteVarint((ulong)extent.Place.DataBytes);
        to.WriteVarint((ulong)extent.Place.IndexBytes);
        to.WriteFixed32(extent.Place.IndexCrc);
        to.WriteVarint((ulong)extent.First.Main);
        to.WriteVarint((ulong)extent.First.Sub);
        to.WriteVarint((ulong)(extent.Dead?.Length ?? 0));
        foreach (ulong word in extent.Dead ?? [])
            to.WriteFixed64(word);
    }

    private static ManifestExtent ReadExtent(ref ByteReader reader)
    {
        ulong file = reader.ReadVarint();
        var place = new ExtentPlace((long)reader.ReadVarint(), reader.ReadInt(), reader.ReadInt(), reader.ReadFixed32());
        var first = new Revision((long)reader.ReadVarint(), (long)reader.ReadVarint());
        int words = reader.ReadInt();
        ulong[]? dead = words > 0 ? new ulong[Math.Min(words, reader.Left / 8)] : null;
        for (int word = 0; word < words; word++)
        {
            ulong bits = reader.ReadFixed64();
            dead![word] = bits;
        }

        return new ManifestExtent(file, place, first, dead);
    }
}
