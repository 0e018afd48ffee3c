namespace Etcd.Utl.Tests.BitFlips;

/// <summary>All files below a directory, found by listing it. The zeros at the end of a file are not kept, so WAL files take little memory.</summary>
internal sealed class DiskImage
{
    private readonly string _root;
    private readonly string[] _directories;
    private readonly SortedDictionary<string, (byte[] Content, long Length)> _files = new(StringComparer.Ordinal);

    public DiskImage(string root)
    {
        _root = root;
        _directories = Directory.GetDirectories(root, "*", SearchOption.AllDirectories);
        foreach (string path in Directory.GetFiles(root, "*", SearchOption.AllDirectories))
        {
            try
            {
                // A member may have it locked.
                using Server.Io.IDataFile file = Server.Io.Os.OsFileSystem.Instance.Open(path, Server.Io.FileOpenMode.Read);
                byte[] bytes = new byte[file.Length];
                file.ReadAt(bytes, 0);
                _files[path] = (bytes[..(bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1)], bytes.Length);
            }
            catch (Server.Io.FileSystemException e) when (e.Error == Server.Io.FileSystemError.NotFound)
            {
                // A running member has renamed a temporary file.
            }
        }
    }

    public IEnumerable<(string Path, byte[] Content, long Length)> Files => _files.Select(static f => (f.Key, f.Value.Content, f.Value.Length));

    /// <summary>Puts the directory back as it was.</summary>
    public void Restore()
    {
        Directory.Delete(_root, recursive: true);
        foreach (string directory in _directories.Append(_root))
            Directory.CreateDirectory(directory);

        foreach ((string path, byte[] content, long length) in Files)
        {
            using FileStream file = File.Create(path);
            file.Write(content);
            file.SetLength(length);
        }
    }
}
