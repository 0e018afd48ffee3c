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
/// <param name="report">Is called with each refusal.</param>
/// <param name="log">The log.</param>
internal sealed class HistoryCheck(MemberId self, CommittedTerms terms, ClusterState cluster, Action<Facts> report, ILogger log) : IHistoryCheck
{
    // A peer that is further behind is judged by this member alone, and learns the result from the response.
    private const int SpansSent = 64;
    private const string Refused = "refused";

    private readonly HashSet<MemberId> _refused = [];
    private readonly Lock _gate = new();
    private int _secondProcessRefusals;

    /// <summary>How often peers have refused this process as a second one with its ID.</summary>
    public int SecondProcessRefusals => Volatile.Read(ref _secondProcessRefusals);

    /// <inheritdoc/>
    public string Header => $"{self};{TermsFile.Format(terms.Newest(SpansSent))}";

    /// <inheritdoc/>
    public bool AdmitsRequest(string header, out string? response)
    {
        bool? agrees = Judge(header, isResponse: false);
        response = agrees is null ? null : agrees.Value ? Header : $"{Header};{Refused}";
        return agrees ?? true;
    }

    /// <inheritdoc/>
    public bool AdmitsResponse(string header) => Judge(header, isResponse: true) ?? true;

    /// <inheritdoc/>
    public Message WithOwnTerms(in Message snapshot) => snapshot with { Context = Encoding.ASCII.GetBytes($"{self};{TermsFile.Format(terms.Newest())}") };

    /// <inheritdoc/>
    public bool AdmitsSnapshot(ref Message message, string header)
    {
        string sent = message.Context.IsEmpty ? header : Encoding.ASCII.GetString(message.Context.Span);
        if (message.Snapshot is { } snapshot && sent.Split(';') is [_, var text, ..])
            message = message with { Snapshot = snapshot with { SenderTerms = TermsFile.Parse(text) }, Context = default };

        return Judge(sent, isResponse: false) ?? true;
    }

    /// <inheritdoc/>
    public bool BelievesRemoval(string incarnations) => !PeerIdentity.TryParseId(incarnations.Split('=')[0], out MemberId peer)
        || cluster.Current.Find(self) is null || cluster.Current.Find(peer) is not null || !Histories.BeginsWithRestore(terms.Newest());

    /// <inheritdoc/>
    public bool NeedsRequest(MessageType type)
    {
        if (type is not (MessageType.PreVote or MessageType.Vote))
            return false;

        // A stream may be older than the divergence. If only the leader were refused, this member would campaign forever.
        lock (_gate)
            return _refused.Any(peer => cluster.Current.Find(peer) is not null);
    }

    /// <inheritdoc/>
    public void OnSecondProcess(MemberId peer, bool isProven)
    {
        Interlocked.Increment(ref _secondProcessRefusals);
        if (isProven)
            report(new SecondProcessFacts(peer, self));
    }

    /// <returns>Null if the header is malformed, or its sender was removed: after --force-new-cluster it differs, but must learn of its removal.</returns>
    private bool? Judge(string header, bool isResponse)
    {
        ClusterState.Snapshot now = cluster.Current;
        if (header.Split(';') is not [var id, var text, .. var verdict] || !PeerIdentity.TryParseId(id, out MemberId peer) || now.Removed.Contains(peer))
            return null;

        List<TermSpan> theirs = TermsFile.Parse(text);
        TermSpan? contradicted = terms.FindContradiction(theirs);
        bool agrees = contradicted is null && verdict is not [Refused, ..];
        if (agrees)
            terms.NoteCommitted(peer, [.. theirs.TakeLast(SpansSent)]);

        if (now.Find(peer) is null)
            return agrees;

        lock (_gate)
        {
            if (agrees)
            {
                if (isResponse)
                    _refused.Remove(peer);

                return true;
            }

            if (_refused.Add(peer))
                LifecycleLog.OtherHistory(log, self.ToString(), peer.ToString());

            string where = contradicted is { } span ? $", in or after term {span.Term} (index {span.First})" : "";
            report(new RefusalFacts(now.Voters(), _refused, $"have committed entries that differ from those of member {self}{where}"));
            return false;
        }
    }
}
