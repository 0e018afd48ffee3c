namespace Etcd.Server.Io.Os;

/// <summary>Creates files for secrets, which on Unix only their owner may read.</summary>
internal static class PrivateFile
{
    /// <summary>Creates a file that must not exist. The stream is unbuffered, so that closing it does not repeat a write that has failed.</summary>
    public static FileStream Create(string path, FileShare share = FileShare.Read)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, Share = share, BufferSize = 0 };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;

        return new FileStream(path, options);
    }

    /// <summary>Replaces a file, whatever permissions it had.</summary>
    public static void Write(string path, string text)
    {
        File.Delete(path);
        using var writer = new StreamWriter(Create(path));
        writer.Write(text);
    }
}
