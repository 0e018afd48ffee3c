namespace Etcd.TestKit.Processes;

/// <summary>Reads a file that is being written or replaced, which <see cref="File.ReadAllText(string)"/> refuses on Windows.</summary>
internal static class LiveFile
{
    public static string ReadAllText(string path)
    {
        using var reader = new StreamReader(new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));
        return reader.ReadToEnd();
    }
}
