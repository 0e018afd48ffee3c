using System.Globalization;

namespace Aspire.Hosting.Start;

/// <summary>
/// The directory with the data of a cluster's members, and an exclusive lock on it. The lock is released on disposal, or when the
/// process exits. Without it, a second AppHost could start members on the same data, or delete the data of a running cluster.
/// </summary>
internal sealed class ClusterDirectory : IDisposable
{
    private const string LockName = "apphost.lock";
    private const string RecordName = "initial-cluster";
    private const string DeclaredName = "declared-members";
    private const string CertificatesName = "certificates";

    private static readonly string[] s_keys = [$"{CertificatesName}/ca.crt", $"{CertificatesName}/member.crt", $"{CertificatesName}/member.key"];

    private readonly FileStream _lock;
    private readonly bool _isTemporary;
    private readonly string[] _ignored;

    private ClusterDirectory(string path, EtcdClusterResource cluster, bool isTemporary)
    {
        Path = path;
        IEnumerable<string> sealingKeys = cluster.Sealed.SelectMany(static s => (string[])[$"sealing/{s.Service}.key", $"sealing/{s.Service}.pem"]);
        _ignored = [.. s_keys.Concat([.. sealingKeys, LockName, RecordName, DeclaredName, $"{cluster.Name}-[0-9]/"]).Select(static name => "/" + name)];
        _isTemporary = isTemporary;
        Directory.CreateDirectory(path);
        try
        {
            _lock = new FileStream(System.IO.Path.Combine(path, LockName), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException e)
        {
            throw new DistributedApplicationException(
                $"Another AppHost uses the etcd data in {path}. Stop that one, or choose another data directory. In a test, call UseTemporaryEtcd().", e);
        }
    }

    public string Path { get; }

    /// <summary>The claims on the cluster's ports. They are released with the directory.</summary>
    public Dictionary<int, IDisposable> PortClaims { get; } = [];

    /// <summary>The folder for the members' certificates.</summary>
    public string Certificates => System.IO.Path.Combine(Path, CertificatesName);

    private string RecordFile => System.IO.Path.Combine(Path, RecordName);

    private string DeclaredFile => System.IO.Path.Combine(Path, DeclaredName);

    /// <summary>Locks the cluster's directory, or a new temporary directory if the cluster has no data directory.</summary>
    public static ClusterDirectory Take(EtcdClusterResource cluster) => cluster.DataDirectory is { } path
        ? new(path, cluster, isTemporary: false)
        : new(Directory.CreateTempSubdirectory($"{cluster.Name}-").FullName, cluster, isTemporary: true);

    /// <summary>Keeps the data and the keys out of git.</summary>
    public void Ignore() => GitIgnore.Add(Path, _ignored);

    /// <summary>
    /// The members that have data here, each as name=peer URL, or only as a name if its URL is unknown. These values are permanent,
    /// because only an empty member reads its flags.
    /// </summary>
    public IReadOnlyList<string> ReadMembers()
    {
        string[] stored = [.. Members().Select(static f => System.IO.Path.GetFileName(f)).Order(StringComparer.Ordinal)];
        return stored.Length > 0 && File.Exists(RecordFile) ? File.ReadAllText(RecordFile).Trim().Split(',') : stored;
    }

    /// <summary>How many members the AppHost declared when a command last changed the membership; null if no command has.</summary>
    public int? ReadDeclared() =>
        File.Exists(DeclaredFile) && int.TryParse(File.ReadAllText(DeclaredFile), CultureInfo.InvariantCulture, out int count) ? count : null;

    /// <summary>Records the members that get data here.</summary>
    public void Record(IEnumerable<string> members) => File.WriteAllText(RecordFile, string.Join(',', members) + Environment.NewLine);

    /// <summary>
    /// Records the members after a command has changed them. The next start uses this list, unless the declared count has changed.
    /// </summary>
    public void RecordChange(IEnumerable<string> members, int declared)
    {
        File.WriteAllText(DeclaredFile, declared.ToString(CultureInfo.InvariantCulture));
        Record(members);
    }

    /// <summary>Deletes the data of all members, including those of an earlier start with more of them.</summary>
    public void DeleteData()
    {
        foreach (string folder in Members())
            Directory.Delete(folder, recursive: true);

        File.Delete(DeclaredFile);
    }

    /// <summary>Releases the directory. Deletes it if it is temporary or empty.</summary>
    public void Dispose()
    {
        foreach (IDisposable claim in PortClaims.Values)
            claim.Dispose();

        _lock.Dispose();
        if (_isTemporary)
        {
            Directory.Delete(Path, recursive: true);
        }
        else if (!Members().Any())
        {
            File.Delete(_lock.Name);
            File.Delete(RecordFile);
            File.Delete(DeclaredFile);
            if (!s_keys.Append("sealing").Any(name => System.IO.Path.Exists(System.IO.Path.Combine(Path, name))))
                GitIgnore.Remove(Path, _ignored);

            if (!Directory.EnumerateFileSystemEntries(Path).Any())
                Directory.Delete(Path);
        }
    }

    // The directory may also hold unrelated files. etcd keeps a member's data below "member". Unreadable data must not look like missing
    // data, so this reads the attributes, which throws in that case. Only root may read a volume's lost+found.
    private IEnumerable<string> Members() => Directory.EnumerateDirectories(Path).Where(static d =>
        System.IO.Path.GetFileName(d) != "lost+found" && new DirectoryInfo(System.IO.Path.Combine(d, "member")) is var member
        && (int)member.Attributes != -1 && member.Exists);
}
