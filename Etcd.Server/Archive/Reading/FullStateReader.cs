namespace Etcd.Server.Archive.Reading;

/// <summary>Reads the database of a full state from its parts.</summary>
internal static class FullStateReader
{
    /// <summary>Decompresses the parts, and checks them.</summary>
    /// <exception cref="IOException">The archive cannot be read, or the disk is full.</exception>
    /// <exception cref="InvalidDataException">The state is corrupt.</exception>
    public static void CopyTo(Stream database, ArchiveReadContext context, Timeline timeline, FullStateName name)
    {
        Timeline.RequireSupportedFormat(context.Target, timeline.Name);
        if (name.Index >= timeline.Conflict)
            throw TimelineLogReader.ConflictIn(timeline);

        var state = FullStateManifest.Read(context.Target, timeline.Name, name);
        long bytes = 0;
        for (int number = 0; number < state.Parts; number++)
        {
            context.Cancellation.ThrowIfCancellationRequested();
            string part = FullStateManifest.PartName(timeline.Name, name, number);
            bytes += Gzip.Decompress(part, context.Target.Read(part) ?? throw new InvalidDataException($"{part} is missing in the archive"), database);
        }

        if (bytes != state.Bytes)
            throw new InvalidDataException($"{timeline.Name.States}{name} is corrupt: it has {bytes} bytes instead of {state.Bytes}");
    }
}
