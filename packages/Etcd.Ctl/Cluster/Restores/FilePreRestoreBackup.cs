using System.Globalization;
using Etcd.Client;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Io.Os;
using Etcd.Utl.Databases;
using Etcd.Utl.DataDirectories;
using Google.Protobuf;

namespace Etcd.Ctl.Cluster.Restores;

/// <summary>Saves the pre-restore backup as a snapshot in a new file.</summary>
/// <param name="server">The cluster.</param>
/// <param name="path">The file; empty for a file in the working directory, named after the time.</param>
internal sealed class FilePreRestoreBackup(ServerConnection server, string path) : IPreRestoreBackup
{
    private readonly string _path = path.Length > 0 ? path : UnusedName();
    private long _revision;

    /// <inheritdoc/>
    public string? Location { get; private set; }

    /// <inheritdoc/>
    public string? File => _path;

    /// <inheritdoc/>
    public string Plan => $"the current state would be saved in {_path}";

    private string PartPath => _path + ".part";

    /// <inheritdoc/>
    public Task CheckAsync(long revision, CancellationToken cancellation)
    {
        // Unlike Exists, this throws if access to the path is denied.
        if ((int)new FileInfo(_path).Attributes != -1)
            throw new IOException($"open {_path}: file exists");
        if (!Directory.Exists(Path.GetDirectoryName(Path.GetFullPath(_path))))
            throw new IOException($"open {_path}: no such file or directory");

        // The only way to know that the file can be written is to create it.
        Create().Dispose();
        System.IO.File.Delete(PartPath);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public async Task<string> CreateAsync(long revision, CancellationToken cancellation)
    {
        EtcdException? failure = null;
        foreach (string endpoint in server.Settings.Endpoints)
        {
            try
            {
                // After this linearizable read, the member has all earlier writes.
                var request = new RangeRequest { Key = ByteString.CopyFrom(0), CountOnly = true };
                _revision = (await new KV.KVClient(server.At(endpoint)).RangeAsync(request, cancellationToken: cancellation)).Header.Revision;
                await SaveAsync(server.Settings.AddressOf(endpoint), cancellation);
                Location = _path;
                return $"saved the current state, revision {GoText.Number(_revision)}, in {_path}";
            }
            catch (EtcdException e)
            {
                // Another member may be available.
                failure = e;
            }
        }

        throw failure!;
    }

    /// <inheritdoc/>
    public string? DescribeLostWrites(long replacedRevision)
    {
        if (replacedRevision <= _revision)
            return null;

        try
        {
            // The snapshot may include some of the later writes. Only the file itself shows which.
            using var database = EtcdDatabase.Open(_path, LockWait.Default);
            long last = DatabaseStatus.Of(database).Revision;
            return last < replacedRevision
                ? $"revisions {GoText.Number(last + 1)} to {GoText.Number(replacedRevision)} "
                    + "were written after the current state was saved, and are lost"
                : null;
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            throw new IOException($"the snapshot was restored, but the previous state in {_path} cannot be read: {e.Message}", e);
        }
    }

    /// <inheritdoc/>
    public string DescribePossiblyLostWrites(long keptRevision) => $"that file may lack writes after revision {GoText.Number(_revision)}";

    /// <inheritdoc/>
    public string UndoArguments(long replacedRevision) => ShellQuoting.Of(Path.GetFullPath(_path));

    // A script may undo a restore within the same second.
    private static string UnusedName()
    {
        string stem = "before-restore-" + DateTime.UtcNow.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
        return Enumerable.Range(1, int.MaxValue).Select(n => n == 1 ? $"{stem}.db" : $"{stem}-{n}.db").First(static name => !Path.Exists(name));
    }

    private FileStream Create()
    {
        try
        {
            return PrivateFile.Create(PartPath, FileShare.Delete);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw NotSaved(e);
        }
    }

    private IOException NotSaved(Exception cause) =>
        new($"could not save the current state in {_path} ({cause.Message}). Choose another path with --backup", cause);

    private async Task SaveAsync(string address, CancellationToken cancellation)
    {
        await using FileStream file = Create();
        try
        {
            await using EtcdSnapshotStream snapshot = await server.Client.Maintenance.SnapshotAsync(
                address, new EtcdCallOptions { Timeout = Timeout.InfiniteTimeSpan }, cancellation);
            await snapshot.CopyToAsync(file, cancellation);
            DiskSync.SyncFile(file);
            System.IO.File.Move(PartPath, _path, overwrite: false);
            DiskSync.SyncParentDirectory(_path);
        }
        catch (IOException e)
        {
            System.IO.File.Delete(PartPath);
            throw NotSaved(e);
        }
        catch
        {
            System.IO.File.Delete(PartPath);
            throw;
        }
    }
}
