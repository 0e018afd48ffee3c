namespace Etcd.Server.Archive.Writing;

/// <content>Supports the files of releases up to 0.3.0.</content>
internal sealed partial class ArchiveBookmark
{
    /// <summary>Whether the root's line has no checksum after it, as those releases wrote it.</summary>
    private static bool PredatesChecksums(string rootLine) => Enum.GetNames<ArchiveRoot>().Contains(rootLine);
}
