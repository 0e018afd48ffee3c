using System.Diagnostics;
using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Members;

/// <summary><c>member shrink --keep NAMES</c>. Each step reads the members again, so it can be repeated after any failure.</summary>
internal sealed class MemberShrinkCommand : ClientCommand
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Flag<IReadOnlyList<string>> _keep = Flag.Texts("keep", "names of the members to keep, comma-separated");
    private readonly Flag<TimeSpan> _retryFor = Flag.Duration(
        "retry-for", "how long to retry while the cluster is unavailable or unhealthy", TimeSpan.FromMinutes(1));

    public MemberShrinkCommand()
        : base("shrink --keep <names>", "Removes all members but the named ones")
    {
        Add(_keep, _retryFor);
    }

    public override string Details => """
        Removes all members but the named ones, one at a time, and lists those that remain.

        Run it before you stop the other members, with the endpoints of members that stay.
        """;

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        IReadOnlyList<string> keep = call.Get(_keep);
        if (keep.Count == 0 || keep.Contains("") || call.Arguments.Count > 0)
            throw Refusals.BadArguments("member shrink needs --keep with member names, and no arguments");

        await using var server = ServerConnection.Open(call);
        long began = Stopwatch.GetTimestamp();
        int failures = 0;
        while (true)
        {
            try
            {
                MemberListResponse list = await server.Members.MemberListAsync(new() { Linearizable = true }, cancellationToken: cancellation);
                Member[] surplus = [.. list.Members.Where(m => !keep.Contains(m.Name))];
                if (surplus.Length == 0)
                {
                    server.Print(MemberOutput.OfList(list, server.Style));
                    return;
                }

                Member[] kept = [.. keep.Select(name => Voter(list, name))];
                // After a refusal, try another one: the quorum may require that members that are down go first.
                Member next = surplus[failures % surplus.Length];
                await MoveLeaderAsync(server, next, kept[0], cancellation);
                await server.Members.MemberRemoveAsync(new() { ID = next.ID }, cancellationToken: cancellation);
            }
            catch (EtcdException e) when (MayPass(e) && Stopwatch.GetElapsedTime(began) < call.Get(_retryFor))
            {
                failures++;
                await Task.Delay(Pause, cancellation);
            }
        }
    }

    private static bool MayPass(EtcdException failure) => failure is EtcdUnavailableException or EtcdTimeoutException
        || failure.ErrorId is EtcdErrorId.Unhealthy or EtcdErrorId.MemberNotFound or EtcdErrorId.NotSupportedForLearner;

    /// <summary>A misspelled name must not remove the member that was meant.</summary>
    private static Member Voter(MemberListResponse list, string name) => list.Members.FirstOrDefault(m => m.Name == name && !m.IsLearner)
        ?? throw new CommandFailedException(ExitCodes.Error, $"--keep names \"{name}\", which is not a voting member");

    /// <summary>Spares clients an election timeout if the member to remove is the leader.</summary>
    private static async Task MoveLeaderAsync(ServerConnection server, Member from, Member to, CancellationToken cancellation)
    {
        try
        {
            StatusResponse status = await server.Maintenance.StatusAsync(new(), cancellationToken: cancellation);
            if (status.Leader != from.ID || from.ClientURLs is not [var url, ..])
                return;

            var leader = new Maintenance.MaintenanceClient(server.At(url));
            await leader.MoveLeaderAsync(new() { TargetID = to.ID }, cancellationToken: cancellation);
        }
        catch (EtcdException)
        {
            // Its URL may be unreachable from here. The others then elect a leader after the removal.
        }
    }
}
