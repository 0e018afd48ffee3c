namespace Etcd.Server.Storage.Disk;

/// <summary>Constants of the store's file formats; see docs/internals/storage-format.md.</summary>
internal static class StoreFormat
{
    public const string Manifest = "MANIFEST";

    /// <summary>The manifest's name while it is being written.</summary>
    public const string ManifestTemporary = "MANIFEST.tmp";

    /// <summary>A copy, used if the manifest cannot be read.</summary>
    public const string ManifestCopy = "MANIFEST.copy";

    /// <summary>One line about lost records; exists only until they are replaced.</summary>
    public const string CorruptionMarker = "DAMAGE";

    /// <summary>The file that a process locks.</summary>
    public const string Lock = "LOCK";

    /// <summary>The extension of segment files.</summary>
    public const string FileExtension = ".seg";

    /// <summary>The only version so far.</summary>
    public const uint Version = 1;

    /// <summary>Size of a segment file's head: magic, version, id.</summary>
    public const int FileHeadBytes = 24;

    /// <summary>Size of a manifest's head: magic, version, CRC of the body, length of the body.</summary>
    public const int ManifestHeadBytes = 24;

    /// <summary>The size at which a segment file is full and the next run starts a new one.</summary>
    public const long FileBytes = 64L << 20;

    /// <summary>The unit of reads; each page has its own CRC.</summary>
    public const int PageBytes = 8192;

    /// <summary>The writer syncs beyond this many unsynced bytes, so that a checkpoint never waits long.</summary>
    public const long UnsyncedBytesMax = 8L << 20;

    /// <summary>The first bytes of a segment file.</summary>
    public static ReadOnlySpan<byte> FileMagic => "etcdnSEG"u8;

    /// <summary>The first bytes of a manifest.</summary>
    public static ReadOnlySpan<byte> ManifestMagic => "etcdnMAN"u8;

    public static string FileName(ulong id) => id.ToString("x16", System.Globalization.CultureInfo.InvariantCulture) + FileExtension;

    /// <summary>Parses the id from a segment file's name.</summary>
    public static bool TryParseName(string name, out ulong id)
    {
        id = 0;
        return name.Length == 16 + FileExtension.Length && name.EndsWith(FileExtension, StringComparison.Ordinal)
            && ulong.TryParse(
                name.AsSpan(0, 16), System.Globalization.NumberStyles.AllowHexSpecifier,
                System.Globalization.CultureInfo.InvariantCulture, out id);
    }
}
