using System.IO.Compression;
using Etcd.Server.Io.Os;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Tests;

/// <summary>A copy of a data folder that a real program has left. They are shared with the tests of the server, which say what is in each.</summary>
internal sealed class DataDirectoryFixture : IDisposable
{
    public const string OfThisServer = "89f29ba";

    private readonly TempFolder _temp = new();

    public DataDirectoryFixture(string name)
    {
        ZipFile.ExtractToDirectory(Path.Combine(Repository.Root, "tests/Etcd.Server.Tests/testdata/folders", name + ".zip"), DataDir);
    }

    /// <summary>The data folder.</summary>
    public string DataDir => _temp.File("data");

    /// <summary>Where etcd keeps its database.</summary>
    public string Database => Path.Combine(DataDir, "member", "snap", "db");

    /// <summary>A path beside the data folder.</summary>
    public string Beside(string name) => Path.GetFullPath(_temp.File(name));

    public StoppedDataDirectory Open() => StoppedDataDirectory.Open(OsFileSystem.Instance, DataDir, "", LockWait.Default);

    /// <summary>Inverts a byte of a file.</summary>
    /// <param name="file">Its path in the data folder.</param>
    /// <param name="offset">The byte; from the end if negative.</param>
    public void Damage(string file, long offset)
    {
        using FileStream stream = File.Open(Path.Combine(DataDir, file), FileMode.Open, FileAccess.ReadWrite);
        stream.Position = offset < 0 ? stream.Length + offset : offset;
        int value = stream.ReadByte();
        stream.Position--;
        stream.WriteByte((byte)~value);
    }

    /// <summary>Every file of the data folder with a hash of its content.</summary>
    public IReadOnlyList<string> Content() =>
    [
        .. Directory.EnumerateFiles(DataDir, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal).Select(path =>
            $"{Path.GetRelativePath(DataDir, path)} {Convert.ToHexString(System.Security.Cryptography.SHA256.HashData(File.ReadAllBytes(path)))}"),
    ];

    public void Dispose() => _temp.Dispose();
}
