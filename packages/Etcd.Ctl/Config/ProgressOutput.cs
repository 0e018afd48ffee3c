using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Configuration;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Config;

/// <summary>Prints a gradual rollout as it goes: each event once, and the canaries' health now and then. JSON has one object per change.</summary>
internal sealed class ProgressOutput(Invocation call, ServerConnection server)
{
    private static readonly TimeSpan HealthInterval = TimeSpan.FromSeconds(5);

    private int _events;
    private long _printedAt = TimeProvider.System.GetTimestamp();

    public void Show(EtcdRolloutProgress progress)
    {
        string[] events = [.. progress.Events.Skip(_events)];
        bool isObserving = progress.Phase == EtcdRolloutPhase.Baking && (progress.BakesUntil is not null || progress.WaitsFor is not null);
        bool isDue = isObserving && TimeProvider.System.GetElapsedTime(_printedAt) >= HealthInterval;
        if (events.Length == 0 && !isDue && !progress.HasEnded)
            return;

        (_events, _printedAt) = (Math.Max(_events, progress.Events.Count), TimeProvider.System.GetTimestamp());
        server.Print(new CommandOutput
        {
            Simple = output =>
            {
                foreach (string line in isDue && events.Length == 0 ? [HealthOf(progress)] : events)
                    output.WriteLine(Plain(line));
            },
            Json = json => json.Object(null, () => Write(json, progress)),
        });
        call.Terminal.Output.Flush();
    }

    /// <exception cref="CommandFailedException">It was aborted.</exception>
    public static void RequireSuccess(EtcdRolloutProgress end)
    {
        if (end.AbortReason is not { } reason)
            return;

        throw new CommandFailedException(
            ExitCodes.Error,
            $"the {(end.Stages.Count == 0 ? "check failed" : "rollout was aborted")}, and no setting has changed: {Plain(reason)}{AdviceFor(end)}");
    }

    /// <summary>Names and reasons come from other machines.</summary>
    public static string Plain(string text) => string.Concat(text.Select(static c => char.IsControl(c) ? ' ' : c));

    private static string AdviceFor(EtcdRolloutProgress end) => end switch
    {
        { Stage: 0 } => "",
        { Failure: EtcdSettingsFailure.Untried, IsByRestart: false } when end.AbortReason!.Contains("by restart", StringComparison.Ordinal) =>
            "\n  for a key that is read at startup, replace --stages with --restart-with \"kubectl rollout restart deployment/NAME\", "
                + "or locally with --restart-with apphost"
            + "\n  to commit it untried, pass --allow-untried",
        { Failure: EtcdSettingsFailure.Untried } => "\n  to commit it untried, pass --allow-untried",
        { IsByRestart: true } => "\n  if the program has deployed a new version, roll that back too",

        // Canaries report what they have kept only after they have gone back.
        _ => " (a canary's singletons may keep the candidate's values; \"config status\" shows where IOptions does)",
    };

    private static string HealthOf(EtcdRolloutProgress progress)
    {
        if (progress.WaitsFor is { } awaited)
            return $"  waiting for {awaited}";

        EtcdRolloutInstance[] canaries = [.. progress.Instances.Where(static i => i.Role == EtcdRolloutRole.Canary)];
        double left = Math.Max(0, (progress.BakesUntil!.Value - DateTimeOffset.UtcNow).TotalSeconds);
        if (progress.Doubt is { } doubt)
            return $"  {left:0} s left, in doubt: {doubt}";
        return $"  {left:0} s left: {canaries.Count(static i => i.Problem is null)} of {canaries.Length} canaries healthy, "
            + $"{canaries.Sum(static i => i.Failures)} of {canaries.Sum(static i => i.Calls)} calls failed";
    }

    public static void Write(GoJson json, EtcdRolloutProgress progress)
    {
        json.Text("id", progress.Id);
        json.Text("phase", progress.Phase.ToString().ToLowerInvariant());
        json.Texts("stages", progress.Stages);
        json.Number("stage", progress.Stage);
        json.Text("bakes_until", TimeText.Of(progress.BakesUntil));
        json.Text("waits_for", progress.WaitsFor ?? "");
        json.Texts("events", progress.Events);
        json.Text("doubt", progress.Doubt ?? "");
        json.Text("abort_reason", progress.AbortReason ?? "");
        FailureOutput.Write(json, progress.Failure);
        json.Number("revision", progress.Revision);
        json.List("instances", progress.Instances, (_, instance) =>
        {
            json.Text("service", instance.Service);
            json.Text("instance", instance.Instance);
            json.Text("role", instance.Role.ToString().ToLowerInvariant());
            json.Text("problem", instance.Problem ?? "");
            json.Number("calls", instance.Calls);
            json.Number("failures", instance.Failures);
        });
    }
}
