namespace Etcd.Server.Archive;

/// <summary>
/// The place of an archive: objects with names like paths, each of which is there as a whole or not at all, and never changes. Objects become visible
/// to all users of the place at once. One thread at a time.
/// <para>Failures are thrown as <see cref="IOException"/>. Then the object may be there or not.</para>
/// </summary>
internal interface IArchiveTarget : IDisposable
{
    /// <summary>The names directly in a folder, in ordinal order; those of folders end with a slash.</summary>
    /// <param name="folder">The folder, with a slash at its end; empty for the whole archive. It need not exist.</param>
    IReadOnlyList<string> List(string folder);

    /// <summary>As <see cref="List(string)"/>, but only the names that sort after <paramref name="after"/>.</summary>
    IReadOnlyList<string> List(string folder, string after) => [.. List(folder).Where(name => string.CompareOrdinal(name, after) > 0)];

    /// <summary>Looks for the archive's root. <see cref="Write"/> never creates it: its volume may just not be mounted.</summary>
    ArchiveRoot FindRoot() => ArchiveRoot.Present;

    /// <summary>Creates the archive's root.</summary>
    void CreateRoot()
    {
    }

    /// <summary>Reads an object.</summary>
    /// <returns>Its content; null if there is no such object.</returns>
    byte[]? Read(string name);

    /// <summary>Writes an object; durable on return.</summary>
    void Write(string name, ReadOnlyMemory<byte> content);

    /// <summary>Deletes an object, if it exists.</summary>
    void Delete(string name);
}

/// <summary>What is at the place of an archive. The names are stored in members' bookmarks.</summary>
internal enum ArchiveRoot
{
    Missing,
    Present,

    /// <summary>The root of a volume. Unmounting it leaves an empty local folder.</summary>
    MountPoint,
}
