using Etcd.Client;
using Etcd.Client.Hosting;

namespace Etcd.VirtualTime.Tests.Work;

/// <summary>What <see cref="WorkModel"/> did that lets a schedule skip occurrences. Each skip needs a cause that fits its reason and its time.</summary>
internal sealed class SkipLedger(TimeProvider clock, TimeSpan timeToLive, EtcdOverlapPolicy overlap, Action<string> count)
{
    // The skew of a clock, and a tick between two notes.
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(31);

    private readonly List<(Cause Cause, DateTimeOffset From, DateTimeOffset To)> _notes = [];

    public enum Cause
    {
        Pause,
        Run,
        NewExpression,

        /// <summary>The store or a voter was away, or a restore took that time back.</summary>
        Absence,
    }

    public void Note(Cause cause, DateTimeOffset? since = null) => _notes.Add((cause, since ?? clock.GetUtcNow(), clock.GetUtcNow()));

    public void Check(EtcdScheduleStatus status)
    {
        foreach (EtcdScheduleRun span in status.History.Where(static record => record.Result == EtcdRunResult.Skipped))
        {
            Assert.True(
                IsJustified(span.SkipReason, span.Occurrence) && IsJustified(span.SkipReason, span.SkippedUntil!.Value),
                $"{span} has no cause:\n{string.Join('\n', _notes)}");
        }
    }

    private bool IsJustified(string? reason, DateTimeOffset time)
    {
        // A dead voter's lease expires, and then a missed occurrence waits for as long.
        DateTimeOffset since = time - (2 * timeToLive);
        bool isRedefined = Has(Cause.NewExpression, since, time);
        bool mayBeLate = isRedefined || Has(Cause.Absence, since, time) || (overlap == EtcdOverlapPolicy.Wait && Has(Cause.Run, since, time));
        count(mayBeLate ? "skips that may be late" : "punctual skips");
        return reason switch
        {
            "missed" => mayBeLate,
            "paused" => Has(Cause.Pause, time, mayBeLate ? clock.GetUtcNow() : time),
            "overlap" => overlap == EtcdOverlapPolicy.Skip && (mayBeLate || Has(Cause.Run, time, time)),
            "redefined" => Has(Cause.NewExpression, time, mayBeLate ? clock.GetUtcNow() : time),
            _ => false,
        };
    }

    private bool Has(Cause cause, DateTimeOffset from, DateTimeOffset to) =>
        _notes.Any(note => note.Cause == cause && note.From - Margin <= to && from <= note.To + Margin);
}
