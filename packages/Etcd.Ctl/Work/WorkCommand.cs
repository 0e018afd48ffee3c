using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;
using Grpc.Core;

namespace Etcd.Ctl.Work;

/// <summary>A subcommand of <c>schedule</c> or <c>partition</c>, which etcd's etcdctl does not have. Its only argument is a name.</summary>
internal abstract class WorkCommand(string usage, string summary, bool needsName) : ClientCommand(usage, summary)
{
    public static IEnumerable<ConsoleCommand> All =>
    [
        new ParentCommand(
            "schedule <subcommand>", "Shows and controls scheduled jobs",
            CommandGroups.Concurrency, new ScheduleListCommand(), new ScheduleHistoryCommand(),
            new ScheduleTriggerCommand(), new SchedulePauseCommand(), new ScheduleResumeCommand(), new ScheduleCancelCommand())
        {
            RejectsUnknownCommands = true,
        },
        new ParentCommand("partition <subcommand>", "Shows who owns which partitions", CommandGroups.Concurrency, new PartitionListCommand())
        {
            RejectsUnknownCommands = true,
        },
    ];

    public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments;

    public sealed override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        if (call.Arguments.Count > 1 || call.Arguments.Contains("") || (needsName && call.Arguments.Count == 0))
            throw Refusals.BadArguments($"expected: {Usage}");
        await using var server = ServerConnection.Open(call);
        try
        {
            await RunAsync(call, server, call.Arguments.SingleOrDefault(), cancellation);
        }
        catch (EtcdException e) when (e is { Code: StatusCode.FailedPrecondition, InnerException: null })
        {
            // The client's own error message says what to do.
            throw new CommandFailedException(ExitCodes.Error, KeyText.Of(e.Message), e);
        }
    }

    protected static CommandFailedException NoSchedule(string name) => new(ExitCodes.Error, $"there is no schedule {name}");

    /// <summary>Confirms a change. In JSON, <paramref name="property"/> has the schedule's name.</summary>
    protected static void Confirm(ServerConnection server, string text, string property, string name) => server.Print(new CommandOutput
    {
        Simple = output => output.WriteLine(text),
        Json = json => json.Object(null, () => json.Text(property, name)),
    });

    protected abstract Task RunAsync(Invocation call, ServerConnection server, string? name, CancellationToken cancellation);
}
