namespace Etcd.Server.Archive;

/// <summary>
/// The object store that holds an archive. Objects have path-like names, are written atomically and never change. A written
/// object is immediately visible to all users of the store. One thread at a time.
/// <para>Failures are thrown as <see cref="IOException"/>. After a failure, the object may or may not exist.</para>
/// </summary>
internal interface IArchiveTarget : IDisposable
{
    /// <summary>The names directly in a folder, in ordinal order; those of folders end with a slash.</summary>
    /// <param name="folder">The folder, with a slash at its end; empty for the whole archive. It need not exist.</param>
    IReadOnlyList<string> List(string folder);

    /// <summary>As <see cref="List(string)"/>, but only the names that sort after <paramref name="after"/>.</summary>
    IReadOnlyList<string> List(string folder, string after) => [.. List(folder).Where(name => string.CompareOrdinal(name, after) > 0)];

    /// <summary>
    /// Checks whether the archive's root exists. <see cref="Write"/> never creates the root, because its volume may be unmounted.
    /// </summary>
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

/// <summary>The state of an archive's root directory. The names of these values are stored in members' bookmark files.</summary>
internal enum ArchiveRoot
{
    Missing,
    Present,

    /// <summary>The root of a volume. Unmounting it leaves an empty local folder.</summary>
    MountPoint,
}
