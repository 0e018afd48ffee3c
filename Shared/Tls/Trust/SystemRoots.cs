using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Etcd.Server.Tls.Trust;

/// <summary>
/// Keeps .NET on Linux from parsing the system's roots, which it does for its first chain and then every five minutes, even if the chain has other
/// anchors. The only switch is OpenSSL's environment variables, which .NET reads once.
/// </summary>
internal static class SystemRoots
{
    private const string FileVariable = "SSL_CERT_FILE";
    private const string DirectoryVariable = "SSL_CERT_DIR";

    private static volatile Lazy<X509Certificate2Collection>? _skipped;

    /// <summary>After <see cref="Skip"/>, the system's roots for a connection that needs them after all; otherwise null.</summary>
    public static X509Certificate2Collection? Skipped => _skipped?.Value;

    /// <summary>
    /// Empties .NET's root store for the life of the process, so only this assembly's <see cref="TrustAnchors"/> still finds the roots.
    /// Only a program may call this, and only while it starts: setenv is not thread-safe.
    /// </summary>
    public static void Skip()
    {
        if (!OperatingSystem.IsLinux() || _skipped is not null)
            return;

        (string? file, string? directories) = (Environment.GetEnvironmentVariable(FileVariable), Environment.GetEnvironmentVariable(DirectoryVariable));
        _skipped = new(() => Read(file, directories));
        Set(FileVariable, "/dev/null");
        Set(DirectoryVariable, "/dev/null");
        using (var store = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly))
            _ = store.Certificates;

        // Child processes need the original values.
        Set(FileVariable, file);
        Set(DirectoryVariable, directories);
    }

    private static X509Certificate2Collection Read(string? file, string? directories)
    {
        var all = new X509Certificate2Collection();
        IEnumerable<string> files = (directories ?? "/etc/ssl/certs").Split(':').Where(Directory.Exists)
            .SelectMany(directory => Directory.GetFiles(directory, "*", new EnumerationOptions { IgnoreInaccessible = true }));
        foreach (string path in files.Append(file ?? "/etc/ssl/cert.pem").Where(File.Exists))
        {
            try
            {
                all.ImportFromPemFile(path);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
            {
                // .NET skips such files too.
            }
        }

        return [.. all.DistinctBy(c => c.Thumbprint)];
    }

    // Environment.SetEnvironmentVariable changes only a managed copy.
    private static void Set(string name, string? value) => _ = value is null ? UnsetEnv(CString(name)) : SetEnv(CString(name), CString(value), 1);

    private static byte[] CString(string text) => Encoding.UTF8.GetBytes(text + '\0');

    [DllImport("libc", EntryPoint = "setenv")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetEnv(byte[] name, byte[] value, int overwrite);

    [DllImport("libc", EntryPoint = "unsetenv")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int UnsetEnv(byte[] name);
}
