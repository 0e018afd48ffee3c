using System.Diagnostics;
using System.Security.Cryptography;
using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Io.Os;
using Google.Protobuf;

namespace Etcd.Ctl.Cluster.Snapshots;

/// <summary>
/// <c>snapshot save FILE</c>: saves a member's state to a file, which gets its final name only once it is complete and on disk.
/// </summary>
internal sealed class SnapshotSaveCommand() : ClientCommand("save <filename>", "Saves a snapshot of a member to a file")
{
    private const int CopyBytes = 128 * 1024;
    private const string PartExtension = ".part";
    private const int PartDigits = 8;

    // Only older partial files are deleted, because a file is not locked yet at the moment of its creation.
    private static readonly TimeSpan LeftoverAgeMin = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(5);

    public override string Details => """
        Saves a snapshot of a member to a file: all keys, their history, leases, users and members. "etcdutl snapshot restore" creates a new cluster from it.

          etcdctl --endpoints=127.0.0.1:2379 snapshot save backup.db
        """;

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(1, "snapshot save expects one argument <filename>");
        await using var server = ServerConnection.Open(call);
        if (server.Settings.Endpoints is not [string endpoint])
            throw Refuse($"snapshot must be requested to one selected node, not multiple [{string.Join(' ', server.Settings.Endpoints)}]");

        string path = call.Arguments[0];
        // A large store takes its time, so there is a limit only if the user sets one.
        var options = new EtcdCallOptions { Timeout = call.Has(GlobalFlags.Of(call).CommandTimeout) ? server.Settings.Options.Timeout : null };
        EtcdException? unconfirmed = await CatchUpAsync(server, endpoint, options.Timeout, cancellation);
        // These refusals say nothing about the member's state.
        bool mayReplace = unconfirmed is null or { ErrorId: EtcdErrorId.NotSupportedForLearner or EtcdErrorId.PermissionDenied };
        string version;
        try
        {
            version = await SaveAsync(server.Client, endpoint, options, path, mayReplace, call, cancellation);
        }
        catch (EtcdException e)
        {
            throw ErrorMessages.Of(e, ExitCodes.Interrupted);
        }

        if (unconfirmed is not null)
        {
            call.Terminal.Error.WriteLine(
                $"Warning: {endpoint} could not confirm that it is up to date, so the snapshot may lack acknowledged writes. "
                + "If another member is healthy, save from that one");
        }

        call.Terminal.Output.WriteLine($"Snapshot saved at {path}");
        if (version.Length > 0)
            call.Terminal.Output.WriteLine($"Server version {version}");
    }

    /// <summary>
    /// After a linearizable read, the member has all acknowledged writes. A failure does not end the command: saving a member that has lost
    /// its quorum is how a cluster is recovered.
    /// </summary>
    /// <returns>The failure, if any.</returns>
    private static async Task<EtcdException?> CatchUpAsync(
        ServerConnection server, string endpoint, TimeSpan? timeout, CancellationToken cancellation)
    {
        try
        {
            var request = new RangeRequest { Key = ByteString.CopyFrom(0), CountOnly = true };
            await new KV.KVClient(server.Client.CreateCallInvoker(server.Settings.AddressOf(endpoint))).RangeAsync(
                request, deadline: DateTime.UtcNow + (timeout > CatchUpTimeout ? timeout : CatchUpTimeout), cancellationToken: cancellation);
            return null;
        }
        catch (EtcdException e)
        {
            return e;
        }
    }

    private static async Task<string> SaveAsync(
        EtcdClient client, string endpoint, EtcdCallOptions options, string path, bool mayReplace, Invocation call,
        CancellationToken cancellation)
    {
        ByteOutput log = call.Terminal.Error;
        string part = path + PartExtension;
        // Only a regular file may be replaced: somebody may need a device or a pipe at that path.
        if (Directory.Exists(path) || FileKind.IsSpecial(path))
            throw CannotRename(part, path, Directory.Exists(path) ? "file exists" : "not a regular file");

        // Each command writes its own temporary file: under etcd's name, or a random one if that exists. If several commands save to one
        // name, the last to finish wins.
        await using FileStream file =
            Create(ref part, () => $"{path}.{RandomNumberGenerator.GetHexString(PartDigits, lowercase: true)}{PartExtension}");
        bool isSaved = false;
        try
        {
            ToolLog.Write(log, "info", "created temporary db file", json => json.Text("path", part));
            long started = Stopwatch.GetTimestamp();
            await using EtcdSnapshotStream snapshot = await client.Maintenance.SnapshotAsync(null, options, cancellation);
            // Checked only now, so that a failure to connect or to authenticate is reported as such.
            if (!mayReplace && File.Exists(path))
            {
                throw Refuse(
                    $"{endpoint} could not confirm that it is up to date, so {path} was not replaced. Save from another member, or to a new file");
            }

            ToolLog.Write(log, "info", "opened snapshot stream; downloading", _ => { }, "client");
            ToolLog.Write(log, "info", "fetching snapshot", json => json.Text("endpoint", endpoint));
            await CopyAsync(snapshot, file, Progress.Of(call), cancellation);
            ToolLog.Write(log, "info", "completed snapshot read; closing", _ => { }, "client");
            DiskSync.SyncFile(file);
            ToolLog.Write(log, "info", "fetched snapshot", json =>
            {
                json.Text("endpoint", endpoint);
                json.Text("size", GoText.Size((ulong)file.Length));
                json.Text("took", GoText.Duration(Stopwatch.GetElapsedTime(started)));
                json.Text("etcd-version", snapshot.Version, always: true);
            });
            Rename(part, path, mayReplace);
            isSaved = true;
            DiskSync.SyncParentDirectory(path);
            DeleteLeftoverFiles(path);
            ToolLog.Write(log, "info", "saved", json => json.Text("path", path));
            return snapshot.Version;
        }
        catch (IOException e)
        {
            throw Refuse(isSaved
                ? $"could not sync the directory of {path} ({e.Message}). The new snapshot may not survive a crash; save to another disk"
                : $"could not write {part} ({e.Message}). {path} is unchanged; check the disk, or save to another one");
        }
        finally
        {
            if (!isSaved)
                File.Delete(part);
        }
    }

    private static async Task CopyAsync(EtcdSnapshotStream snapshot, FileStream file, Progress progress, CancellationToken cancellation)
    {
        byte[] buffer = new byte[CopyBytes];
        int count;
        while ((count = await snapshot.ReadAsync(buffer, cancellation)) > 0)
        {
            await file.WriteAsync(buffer.AsMemory(0, count), cancellation);
            progress.Report(snapshot.Position, snapshot.Position + snapshot.RemainingBytes, "bytes");
        }
    }

    private static FileStream Create(ref string path, Func<string> other)
    {
        // The lock on the file distinguishes it from the leftovers of a killed command. Windows renames an open file only with FileShare.Delete.
        FileShare share = OperatingSystem.IsWindows() ? FileShare.Delete : FileShare.None;
        try
        {
            try
            {
                return PrivateFile.Create(path, share);
            }
            catch (IOException) when (Directory.Exists(Path.GetDirectoryName(Path.GetFullPath(path))))
            {
                // The file exists, or did until a moment ago.
                path = other();
                return PrivateFile.Create(path, share);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Refuse($"could not open {path} (open {path}: {ReasonOf(e, path)})");
        }
    }

    /// <summary>Deletes the partial files of commands that were killed while saving to the same name.</summary>
    private static void DeleteLeftoverFiles(string path)
    {
        string name = Path.GetFileName(path);
        foreach (string part in Directory.EnumerateFiles(Path.GetDirectoryName(Path.GetFullPath(path))!, "*" + PartExtension))
        {
            string of = Path.GetFileName(part)[..^PartExtension.Length];
            bool isOfThis = of == name || (of.Length == name.Length + 1 + PartDigits && of.StartsWith(name + ".", StringComparison.Ordinal));
            if (!isOfThis || DateTime.UtcNow - File.GetLastWriteTimeUtc(part) < LeftoverAgeMin)
                continue;

            try
            {
                using (new FileStream(part, FileMode.Open, FileAccess.Write, FileShare.None))
                {
                    // The file could be opened, so no command is writing it.
                }

                File.Delete(part);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The snapshot is saved. Leftovers of other commands can stay.
            }
        }
    }

    private static void Rename(string part, string path, bool overwrite)
    {
        try
        {
            File.Move(part, path, overwrite);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CannotRename(part, path, ReasonOf(e, path));
        }
    }

    private static CommandFailedException CannotRename(string part, string path, string reason) =>
        Refuse($"could not rename {part} to {path} (rename {part} {path}: {reason})");

    // In the words of the system, which users know and search for.
    private static string ReasonOf(Exception failure, string path) => failure switch
    {
        DirectoryNotFoundException => "no such file or directory",
        _ when Directory.Exists(path) => "file exists",
        UnauthorizedAccessException => "permission denied",
        _ => failure.Message,
    };

    private static CommandFailedException Refuse(string cause) => new(ExitCodes.Interrupted, cause);
}
