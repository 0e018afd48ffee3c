using System.Text;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.History;

/// <summary>Refuses peers whose committed entries contradict this member's. Any thread.</summary>
/// <param name="self">This member.</param>
/// <param name="terms">What it has committed.</param>
/// <param name="cluster">The members.</param>
/// <param name="report">Is called with proof that this process is a copy.</param>
/// <param name="log">The log.</param>
internal sealed class HistoryCheck(MemberId self, CommittedTerms terms, ClusterState cluster, Action<LifecycleFacts> report, ILogger log)
    : IHistoryCheck
{
    // The number of spans in a header. If a peer is further behind, only this member can compare, and the peer learns the
    // result from the response.
    private const int SpansSent = 64;
    private const string Refused = "refused";
    private const string Removed = "removed";

    private readonly HashSet<MemberId> _refused = [];
    private readonly Lock _gate = new();
    private int _secondProcessRefusals;

    /// <summary>How often peers have refused this process as a second one with its ID.</summary>
    public int SecondProcessRefusals => Volatile.Read(ref _secondProcessRefusals);

    /// <summary>Returns the archive lineage to send with a snapshot; empty for none.</summary>
    public Func<string> Lineage { get; set; } = static () => "";

    /// <inheritdoc/>
    public string Header => $"{self};{TermsFile.Format(terms.Newest(SpansSent))}";

    /// <inheritdoc/>
    public bool AdmitsRequest(string header, out string? response)
    {
        response = null;
        if (TermsHeader.Parse(header) is not { } termsHeader)
            return true;

        ClusterState.Snapshot now = cluster.Current;
        if (now.Removed.Contains(termsHeader.Peer))
        {
            response = $"{Removed};{TermsFile.Format(terms.Newest(SpansSent))}";
            return true;
        }

        if (IsFromClusterCopy(termsHeader, now))
            return false;

        // A request has only the newest terms, so keep the older ones of the peer's last response.
        IEnumerable<TermSpan> older = terms.CommittedAt(termsHeader.Peer)
            .Where(span => span.Term < termsHeader.Terms.FirstOrDefault().Term).Take(SpansSent);
        bool agrees = Agrees(termsHeader, older);
        response = agrees ? $"{self};{TermsFile.Format(terms.NewestAndFrom(termsHeader.Terms.LastOrDefault(), SpansSent))}" : $"{Header};{Refused}";
        return agrees;
    }

    /// <inheritdoc/>
    public bool AdmitsResponse(string header) => TermsHeader.Parse(header) is not { } termsHeader || Agrees(termsHeader, older: []);

    /// <inheritdoc/>
    public Message WithOwnHistory(in Message snapshot) =>
        snapshot with { Context = Encoding.ASCII.GetBytes($"{self};{TermsFile.Format(terms.Newest())};{Lineage()}") };

    /// <inheritdoc/>
    public bool AdmitsSnapshot(ref Message message)
    {
        string sent = Encoding.ASCII.GetString(message.Context.Span);
        if (message.Snapshot is { } snapshot && sent.Split(';') is [_, var text, .. var rest])
        {
            snapshot = snapshot with { SenderTerms = TermsFile.Parse(text), SenderLineage = rest.FirstOrDefault("") };
            message = message with { Snapshot = snapshot, Context = default };
        }

        return AdmitsRequest(sent, out _);
    }

    /// <inheritdoc/>
    public bool BelievesRemoval(string? header)
    {
        if (cluster.Current.Find(self) is null)
            return true;

        // A removal that is not accepted here is decided from the peer's report, which also shows whether a later epoch is this
        // member's successor.
        return header?.Split(';') is [Removed, var text] && IsSameHistory(TermsFile.Parse(text));
    }

    /// <inheritdoc/>
    public void OnSecondProcess(MemberId peer, bool isProven)
    {
        Interlocked.Increment(ref _secondProcessRefusals);
        if (isProven)
            report(new SecondProcessFacts(peer, self));
    }

    private static ulong EpochOf(IReadOnlyList<TermSpan> spans) => spans is [.., var newest] ? newest.Term.Epoch : 0;

    private bool IsSameHistory(List<TermSpan> theirs) =>
        terms.Newest() is var ours && HistoryComparison.Overlap(ours, theirs)
            && EpochOf(ours) == EpochOf(theirs) && terms.FindContradiction(theirs) is null;

    /// <summary>
    /// Whether an unknown sender belongs to a copy of the cluster, whose log may extend this one without contradicting it. Usually
    /// an unknown sender has just joined while this member lagged. But no member can join without the only voter, and a later epoch
    /// has begun without this member.
    /// </summary>
    private bool IsFromClusterCopy(TermsHeader termsHeader, ClusterState.Snapshot now)
    {
        if (now.Find(termsHeader.Peer) is not null || now.Find(self) is null)
            return false;

        bool isSoleVoter = now.Voters() is [var only] && only == self;
        return isSoleVoter || (terms.Newest(1) is [_] ours && EpochOf(termsHeader.Terms) > EpochOf(ours));
    }

    private bool Agrees(TermsHeader termsHeader, IEnumerable<TermSpan> older)
    {
        bool agrees = !termsHeader.HasRefused && terms.FindContradiction(termsHeader.Terms) is null;
        if (agrees)
            terms.NoteCommitted(termsHeader.Peer, [.. older, .. termsHeader.Terms.TakeLast(2 * SpansSent)]);

        lock (_gate)
        {
            if (agrees)
                _refused.Remove(termsHeader.Peer);
            else if (cluster.Current.Find(termsHeader.Peer) is not null && _refused.Add(termsHeader.Peer))
                LifecycleLogMessages.OtherHistory(log, self.ToString(), termsHeader.Peer.ToString());
        }

        return agrees;
    }

    /// <summary>A value of <see cref="PeerHeaders.Terms"/>.</summary>
    private sealed record TermsHeader(MemberId Peer, List<TermSpan> Terms, bool HasRefused)
    {
        public static TermsHeader? Parse(string header) =>
            header.Split(';') is [var id, var text, .. var rest] && PeerIdentity.TryParseId(id, out MemberId peer)
            ? new(peer, TermsFile.Parse(text), HasRefused: rest is [Refused, ..])
            : null;
    }
}
