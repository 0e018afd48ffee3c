using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle;

/// <summary>The result of probing one member's address for its report.</summary>
/// <param name="Name">The member's name.</param>
/// <param name="Urls">Its peer URLs. The one that responded is the first.</param>
/// <param name="Report">Its report; null if there was none.</param>
internal sealed record ProbeResult(string Name, IReadOnlyList<string> Urls, MemberReport? Report = null)
{
    /// <summary>
    /// The timeout of a probe for a recovery. A member without a quorum first waits for a read to time out, and then reads its log.
    /// </summary>
    public static readonly TimeSpan RecoveryTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Why there was no report.</summary>
    public string Error { get; init; } = "";

    /// <summary>
    /// Whether a process responded that does not support reports: etcd, or a member without --auto-bootstrap.
    /// </summary>
    public bool IsUnsupported { get; init; }

    /// <summary>For a recovery, asks the listed members and those that any of them knows. Sorted by name.</summary>
    public static async Task<ProbeResult[]> ProbeAllAsync(LifecycleDependencies dependencies, CancellationToken cancellation)
    {
        List<ProbeResult> seen = [];
        List<ProbeResult> next = [.. ClusterBootstrap.Listed(dependencies.Options).Select(static m => new ProbeResult(m.Name, m.PeerUrls))];
        while (next.Count > 0)
        {
            seen.AddRange(await Task.WhenAll(next.Select(s => s.ProbeAsync(dependencies, forRecovery: true, cancellation))));
            next = [];
            foreach (ReportedMember member in seen.SelectMany(static s => s.Report?.Members ?? []))
            {
                if (seen.Concat(next).Any(s => s.Report?.Member == member.Id || s.Urls.Intersect(member.Urls).Any()))
                    continue;

                bool isNamed = member.Name.Length > 0 && seen.Concat(next).All(s => s.Name != member.Name);
                next.Add(new ProbeResult(isNamed ? member.Name : new MemberId(member.Id).ToString(), member.Urls));
            }
        }

        return [.. seen.OrderBy(static s => s.Name, StringComparer.Ordinal)];
    }

    /// <summary>Asks the member again. Throws only if cancelled.</summary>
    public async Task<ProbeResult> ProbeAsync(LifecycleDependencies dependencies, bool forRecovery, CancellationToken cancellation)
    {
        string error = "it has no peer URL";
        foreach (string url in Urls)
        {
            try
            {
                MemberReport report = await dependencies.WithTimeoutAsync(
                    forRecovery ? RecoveryTimeout : PeerFactsCollector.Timeout,
                    limit => dependencies.Reports.ReportAsync(url, forRecovery, limit), cancellation);
                return new ProbeResult(Name, [url, .. Urls.Except([url])], report);
            }
            catch (NotSupportedException e)
            {
                return new ProbeResult(Name, Urls) { IsUnsupported = true, Error = e.Message };
            }
            catch (Exception e) when (e is PeerCallException or OperationCanceledException)
            {
                cancellation.ThrowIfCancellationRequested();
                error = e is PeerCallException ? e.Message : $"{url}: timed out";
            }
        }

        return new ProbeResult(Name, Urls) { Error = error };
    }
}
