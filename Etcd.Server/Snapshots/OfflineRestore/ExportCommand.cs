using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Raft;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Snapshots.OfflineRestore;

/// <summary>The options of <c>snapshot export FILE</c>.</summary>
internal sealed record ExportOptions
{
    /// <summary>The data directory (--data-dir).</summary>
    public string DataDir { get; init; } = "";

    /// <summary>The log's folder, if it is not inside the data directory (--wal-dir).</summary>
    public string WalDir { get; init; } = "";

    /// <summary>Whether to apply the entries after the commit index (--uncommitted).</summary>
    public bool IncludesUncommitted { get; init; } = true;

    public static IReadOnlyList<Flag<ExportOptions>> Flags { get; } =
    [
        new("data-dir", "", "Data directory of the stopped member.", (o, v) => o with { DataDir = v }),
        new("wal-dir", "", "WAL directory of the stopped member; inside --data-dir by default.", (o, v) => o with { WalDir = v }),
        new(UncommittedWrites.FlagName, UncommittedWrites.Include, "Whether to include or exclude writes after the log's commit index.",
            (o, v) => o with { IncludesUncommitted = UncommittedWrites.ParseChoice(v) }),
    ];
}

/// <summary>
/// <c>Etcd.Server snapshot export FILE --data-dir DIR</c>: exports all intact data of a stopped member as a snapshot for
/// <c>snapshot restore</c> and <c>etcdutl snapshot restore</c>. Omits and lists corrupt data. Writes nothing to the folder.
/// </summary>
internal static class ExportCommand
{
    /// <summary>Runs the export.</summary>
    /// <param name="file">The file to create.</param>
    /// <param name="options">The location of the member's data.</param>
    /// <param name="files">The file system.</param>
    /// <param name="tell">Receives, line by line, what was exported and what was not.</param>
    /// <exception cref="IOException">The file exists, the member is running, or the disk failed.</exception>
    /// <exception cref="InvalidDataException">Nothing in the folder can be read.</exception>
    public static void Run(string file, ExportOptions options, IFileSystem files, Action<string> tell)
    {
        string data = Path.GetFullPath(options.DataDir);
        string target = Path.GetFullPath(file);
        if (options.DataDir.Length == 0 || !files.DirectoryExists(Path.Combine(data, "member")))
            throw new IOException($"--data-dir \"{options.DataDir}\" is not the data directory of a member");

        if (files.FileExists(target) || files.DirectoryExists(target))
            throw new IOException($"\"{file}\" exists");

        int damages = 0;
        using var scratch = new ScratchState(files, target, replaces: false, TimeProvider.System);
        CheckpointMark end = StateSalvage.Collect(
            files, Folders(data, options), scratch.State, scratch.Store.NewImport, () => scratch.Store.RunDiskOnce(), OnDamage, Includes);
        scratch.Save(end);
        string found = damages == 0 ? "no corruption found" : $"{damages} corrupt regions, see above";
        tell($"exported revision {scratch.Store.CurrentRevision} at index {end.Index} to {file}; {found}");

        void OnDamage(string what)
        {
            damages++;
            tell("corrupt: " + what);
        }

        bool Includes(IReadOnlyList<Entry> uncommitted)
        {
            if (UncommittedWrites.Describe(uncommitted) is { } writes)
                tell($"{writes}. {UncommittedWrites.Outcome(options.IncludesUncommitted)}");

            return options.IncludesUncommitted;
        }
    }

    private static MemberFolders Folders(string data, ExportOptions options) => new(
        options.WalDir.Length > 0 ? Path.GetFullPath(options.WalDir) : Path.Combine(data, "member", "wal"), Path.Combine(data, "member", "snap"));
}
