using Etcd.CommandLine.Parsing;

namespace Etcd.Utl.Archives;

/// <summary>A new directory to unpack an archive in. It holds all keys, so only its owner may read it. Disposing deletes it.</summary>
internal sealed class ScratchDirectory : IDisposable
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>Creates the directory.</summary>
    /// <param name="parent">The value of <c>--scratch-dir</c>; empty for the system's temporary directory.</param>
    /// <exception cref="IOException">The parent is not writable.</exception>
    public ScratchDirectory(string parent)
    {
        parent = Path.GetFullPath(parent.Length > 0 ? parent : Path.GetTempPath());
        FullName = Path.Combine(parent, "etcd-scratch-" + Path.GetRandomFileName());
        try
        {
            _ = OperatingSystem.IsWindows() ? Directory.CreateDirectory(FullName) : Directory.CreateDirectory(FullName, OwnerOnly);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"cannot unpack the archive in {parent} ({e.Message}). Choose a writable directory with --scratch-dir", e);
        }
    }

    /// <summary>The absolute path.</summary>
    public string FullName { get; }

    /// <summary>Creates the flag that names the parent.</summary>
    public static Flag<string> NewFlag() =>
        Flag.Text("scratch-dir", "directory with room for twice the archived data; defaults to the system's temporary directory");

    /// <inheritdoc/>
    public void Dispose() => Directory.Delete(FullName, recursive: true);
}
