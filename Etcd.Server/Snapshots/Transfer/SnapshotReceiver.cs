using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Io;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Codec;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Snapshots.Transfer;

/// <summary>
/// Writes a snapshot's content from a request to a file, and passes both on when the file is durable. A broken transfer leaves nothing
/// behind; the sender retries.
/// </summary>
internal sealed class SnapshotReceiver(PeerContext context, SnapshotFolder folder)
{
    /// <summary>
    /// The interval between syncs. A single sync of gigabytes at the end would stall the WAL, and could outlast the sender's timeout on
    /// every attempt.
    /// </summary>
    public const int SyncBytes = 16 << 20;

    private const int WriteBytes = 256 * 1024;

    /// <summary>Handles the rest of the request.</summary>
    /// <param name="http">The request.</param>
    /// <param name="message">The message that preceded the content.</param>
    /// <param name="messageBytes">Its length.</param>
    /// <param name="buffer">The part of the content that has already arrived.</param>
    public async Task ReceiveAsync(HttpContext http, Message message, int messageBytes, ReceiveBuffer buffer)
    {
        PeerTraffic traffic = context.Metrics[message.From];
        string self = context.Identity.Self.ToString();
        long started = context.Clock.GetTimestamp();
        traffic.BeginReceiveSnapshot();
        bool received = false;
        try
        {
            if (message.Type != MessageType.Snap || message.Snapshot is null)
            {
                await PeerResponseWriter.ErrorAsync(http, StatusCodes.Status400BadRequest, "wrong raft message type");
                return;
            }

            if (PeerAdmission.CheckMessage(context.Identity, message, context.Directory) is { } refusal)
            {
                await PeerResponseWriter.JsonErrorAsync(http, refusal.Status, refusal.Text);
                return;
            }

            ulong index = message.Snapshot.Index.Value;
            PeerLogMessages.ReceivingSnapshot(context.Log, self, message.From.ToString(), index, messageBytes);
            long bytes;
            string file;
            try
            {
                (file, bytes) = await SaveAsync(http, message, buffer);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                PeerLogMessages.SnapshotNotSaved(context.Log, self, message.From.ToString(), index, ConnectionErrorText.Of(e));
                if (e is FileSystemException { Error: FileSystemError.NoSpace or FileSystemError.NotFound })
                {
                    // Wait, because the leader retries immediately and visits all its records each time.
                    await Task.Delay(context.Options.StreamTimeout, context.Clock, http.RequestAborted)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }

                if (!http.RequestAborted.IsCancellationRequested)
                {
                    await PeerResponseWriter.ErrorAsync(
                        http, StatusCodes.Status500InternalServerError, $"failed to save KV snapshot ({ConnectionErrorText.Of(e)})");
                }

                return;
            }

            traffic.ReceivedBytes.Add(bytes);
            PeerLogMessages.ReceivedSnapshot(context.Log, self, message.From.ToString(), index, bytes);
            context.Inbox.DeliverSnapshot(message, file);
            received = true;
            http.Response.StatusCode = StatusCodes.Status204NoContent;
        }
        finally
        {
            traffic.EndReceiveSnapshot(received, context.Clock.GetElapsedTime(started));
        }
    }

    private async Task<(string File, long Bytes)> SaveAsync(HttpContext http, Message message, ReceiveBuffer buffer)
    {
        if (!context.Inbox.TakesSnapshots)
            throw new FileSystemException(FileSystemError.NotFound, "open", context.Options.SnapshotFolder, "the data directory is not in place");

        long began = context.Clock.GetTimestamp();
        // Go members do not send the length.
        using SnapshotFolder.Incoming incoming = folder.Begin(http.Request.ContentLength ?? 0);
        Task syncing = Task.CompletedTask;
        try
        {
            long synced = 0;
            for (bool hasEnded = false; !hasEnded;)
            {
                hasEnded = await PeerEndpoints.ReadSomeAsync(http, buffer, context.Options.SnapshotStall) == 0;
                if (!hasEnded && buffer.Received.Length < WriteBytes)
                    continue;

                incoming.Write(buffer.Received);
                buffer.Take(buffer.Received.Length);
                if (incoming.Length - synced < SyncBytes)
                    continue;

                await syncing;
                synced = incoming.Length;
                syncing = LongRunningWork.RunAsync(incoming.Sync, CancellationToken.None);
            }
        }
        finally
        {
            await syncing;
        }

        // Syncing a large file may take long, so use a separate thread.
        string file = await Task.Factory.StartNew(
            () => incoming.Finish(message.Snapshot!.Index, context.Metrics.SnapshotSyncs, context.Clock),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
        context.Metrics.SnapshotSaves.Observe(context.Clock.GetElapsedTime(began));
        return (file, incoming.Length);
    }
}
