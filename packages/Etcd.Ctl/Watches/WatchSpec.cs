using Etcd.CommandLine;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;
using Etcd.Ctl.Output;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;

namespace Etcd.Ctl.Watches;

/// <summary>A parsed watch command: what to watch, and what to do with the changes.</summary>
/// <param name="Range">The keys.</param>
/// <param name="Revision">The first revision; 0 for future changes only.</param>
/// <param name="HasPrevious">Whether to show the previous key-values.</param>
/// <param name="HasProgress">Whether to request progress notifications.</param>
/// <param name="Program">The program to run for each change; empty for no program.</param>
internal sealed record WatchSpec(KeyRange Range, long Revision, bool HasPrevious, bool HasProgress, IReadOnlyList<string> Program)
{
    /// <summary>Makes the watch.</summary>
    public KeyWatch Start(ServerConnection server) => new(server, new WatchCreateRequest
    {
        Key = Range.Key,
        RangeEnd = Range.End,
        StartRevision = Revision,
        PrevKv = HasPrevious,
        ProgressNotify = HasProgress,
    });

    /// <summary>Shows what the watch yields, until the member cancels it.</summary>
    /// <exception cref="CommandFailedException">The program has failed.</exception>
    public async Task ShowAsync(ServerConnection server, KeyWatch watch, Terminal terminal, CancellationToken cancellation)
    {
        await foreach (WatchResponse response in watch.ReadAsync(cancellation))
        {
            // Other watches may write too.
            lock (terminal.Output)
                Show(response, watch.Refusal ?? ReasonOf(response), server, terminal);

            foreach (Event change in Program.Count > 0 ? response.Events : [])
                await RunProgramAsync(response, change, terminal);
        }
    }

    private static void Show(WatchResponse response, string reason, ServerConnection server, Terminal terminal)
    {
        if (response.Canceled)
            terminal.Error.WriteLine($"watch was canceled ({reason})");
        else if (response.Events.Count == 0)
            terminal.Output.WriteLine($"progress notify: {GoText.Number(response.Header.Revision)}");

        server.Print(WatchOutput.Answer(response, server.Style));
    }

    private async Task RunProgramAsync(WatchResponse response, Event change, Terminal terminal)
    {
        (_, string? failure) = await ChildProgram.RunAsync(Program, new Dictionary<string, string>
        {
            ["ETCD_WATCH_REVISION"] = GoText.Number(response.Header.Revision),
            ["ETCD_WATCH_EVENT_TYPE"] = GoText.Quote(WatchOutput.TypeOf(change)),
            ["ETCD_WATCH_KEY"] = GoText.Quote(change.Kv.Key.Span),
            ["ETCD_WATCH_VALUE"] = GoText.Quote(change.Kv.Value.Span),
        });
        if (failure is null)
            return;

        terminal.Error.WriteLine($"command [{string.Join(' ', Program.Select(GoText.Quote))}] error ({failure})");
        throw new CommandFailedException(ExitCodes.Error);
    }

    private static string ReasonOf(WatchResponse response) =>
        response.CompactRevision != 0 ? EtcdErrors.Compacted.Text
        : response.CancelReason.Length == 0 ? EtcdErrors.FutureRevision.Text
        : EtcdErrors.TryFromText(response.CancelReason, out _) ? response.CancelReason
        : $"rpc error: code = FailedPrecondition desc = {response.CancelReason}";
}
