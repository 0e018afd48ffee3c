using System.IO.Compression;
using Etcd.Server.Bolt;
using Etcd.Server.Snapshots.State;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// Uploads the parts of a full state to a timeline. The state becomes valid only when its manifest is written too.
/// </summary>
internal static class FullStateUploader
{
    private const int RecordsBetweenCalls = 4096;

    /// <summary>Writes a state.</summary>
    /// <param name="target">The archive.</param>
    /// <param name="timeline">The timeline.</param>
    /// <param name="name">The state's name.</param>
    /// <param name="state">The state.</param>
    /// <param name="partBytes">Size of a part before compression.</param>
    /// <param name="meanwhile">Called often. It may do other work, or throw to abort the upload.</param>
    /// <returns>The state's manifest.</returns>
    public static FullStateManifest Write(IArchiveTarget target, TimelineName timeline, FullStateName name, StateExport state, int partBytes, Action meanwhile)
    {
        // The writer visits all records before it yields the first chunk, because the layout depends on their lengths.
        var writer = new BoltWriter(state.Buckets.Select(b => new BoltBucket(b.Name, () => new YieldingCursor(b.Open(), meanwhile))));
        int parts = 0;
        var part = new MemoryStream(partBytes / 2);
        GZipStream? gzip = null;
        long left = 0;
        foreach (ReadOnlyMemory<byte> piece in writer.Chunks())
        {
            if (gzip is null)
            {
                part.SetLength(0);
                gzip = new GZipStream(part, CompressionLevel.Fastest, leaveOpen: true);
                left = partBytes;
            }

            gzip.Write(piece.Span);
            left -= piece.Length;
            if (left <= 0)
                WritePart();
        }

        if (gzip is not null)
            WritePart();

        return new FullStateManifest(parts, writer.Length) { CompactRevision = state.CompactRevision };

        void WritePart()
        {
            gzip.Dispose();
            gzip = null;
            target.Write(FullStateManifest.PartName(timeline, name, parts++), part.GetBuffer().AsMemory(0, (int)part.Length));
            meanwhile();
        }
    }

    /// <summary>Reads a bucket, and periodically runs a callback so that other work can continue.</summary>
    private sealed class YieldingCursor(BoltCursor cursor, Action meanwhile) : BoltCursor
    {
        private int _read;

        public override ReadOnlySpan<byte> Key => cursor.Key;

        public override ReadOnlySpan<byte> Value => cursor.Value;

        public override int ValueLength => cursor.ValueLength;

        public override bool MoveNext()
        {
            if (++_read % RecordsBetweenCalls == 0)
                meanwhile();

            return cursor.MoveNext();
        }
    }
}
