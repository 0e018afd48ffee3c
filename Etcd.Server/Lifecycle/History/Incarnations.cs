using System.Collections.Concurrent;
using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.History;

/// <summary>
/// Refuses peers of another cluster with the same IDs, whose terms and indexes raft would mistake for its own
/// (docs/internals/raft.md, A late survivor). A member's incarnation is the unique name of its first start. Within one cluster,
/// each ID has only one incarnation, so members that know different incarnations of an ID have different histories. Any thread.
/// </summary>
internal sealed class Incarnations : IIncarnations
{
    /// <summary>
    /// A member whose data directory records no first start, such as etcd's, has no name. It can get one only by starting without data.
    /// </summary>
    public const string Unnamed = "-";

    private const int NameLengthMax = 64;

    private readonly MemberId _self;
    private readonly StartRecords _starts;
    private readonly ClusterState _cluster;
    private readonly ILogger _logger;
    private readonly ConcurrentDictionary<MemberId, string> _known;
    private readonly HashSet<MemberId> _refused = [];
    private readonly Lock _gate = new();
    private int _hasUnsavedChanges;

    /// <summary>Loads the incarnations that this member has recorded.</summary>
    public Incarnations(MemberId self, StartRecords starts, ClusterState cluster, ILogger logger)
    {
        _self = self;
        _starts = starts;
        _cluster = cluster;
        _logger = logger;
        _known = new(starts.Incarnations().Where(static known => IsValid(known.Value)));
        _known.TryAdd(self, Unnamed);
    }

    /// <inheritdoc/>
    public string Header => string.Join(',', _known
        .Where(known => known.Key == _self || (known.Value != Unnamed && !_cluster.Current.Removed.Contains(known.Key)))
        .OrderBy(known => known.Key != _self)
        .Select(static known => $"{known.Key}={known.Value}"));

    /// <summary>Whether two values of <see cref="Header"/> give one ID two names.</summary>
    public static bool Contradict(string? one, string? other) =>
        (from ours in Parse(one ?? "") ?? []
         join theirs in Parse(other ?? "") ?? [] on ours.Member equals theirs.Member
         select ours.Name != theirs.Name && ours.Name != Unnamed && theirs.Name != Unnamed).Contains(true);

    /// <inheritdoc/>
    public bool Admits(string header)
    {
        if (ClaimsOf(header) is not [{ Member: var peer }, ..] claims)
            return true;

        Claim? conflict = claims.Find(claim => Contradicts(claim, peer));
        lock (_gate)
        {
            if (conflict is null)
                _refused.Remove(peer);
            else if (_refused.Add(peer))
                MembershipLogMessages.OtherIncarnation(_logger, _self.ToString(), peer.ToString(), conflict.Member.ToString());
        }

        return conflict is null;
    }

    /// <inheritdoc/>
    public void Learn(string header)
    {
        foreach (Claim claim in ClaimsOf(header))
        {
            if (_known.TryAdd(claim.Member, claim.Name))
                Volatile.Write(ref _hasUnsavedChanges, 1);
        }

        SaveChanges();
    }

    private static bool IsValid(string name) => name == Unnamed || (name.Length is > 0 and <= NameLengthMax && name.All(char.IsAsciiLetterOrDigit));

    /// <summary>Parses <c>8e9e05c52164694d=5f0c2a9be1d47733,91bc3c398fb3c146=07aa41c9d2e8b6f0</c>; null for anything else.</summary>
    private static List<Claim>? Parse(string header)
    {
        List<Claim> claims = [];
        foreach (string pair in header.Split(','))
        {
            if (pair.Split('=') is not [var id, var name] || !PeerIdentity.TryParseId(id, out MemberId member) || !IsValid(name))
                return null;

            claims.Add(new Claim(member, name));
        }

        return claims;
    }

    private bool Contradicts(Claim claim, MemberId peer)
    {
        string? known = _known.GetValueOrDefault(claim.Member);
        if (known is null || claim.Name == Unnamed)
            return false;

        // A member loses its name if it is migrated to etcd and back, while others still remember it. So only its own claim counts then.
        return known == Unnamed ? claim.Member == peer : claim.Name != known;
    }

    /// <summary>
    /// Parses a header, and drops the claims about removed members. After --force-new-cluster, a removed ID may live on in another
    /// cluster, and having heard of that ID does not make a peer part of that cluster.
    /// </summary>
    private List<Claim> ClaimsOf(string header) =>
        [.. (Parse(header) ?? []).Where((claim, i) => i == 0 || !_cluster.Current.Removed.Contains(claim.Member))];

    private void SaveChanges()
    {
        try
        {
            if (Interlocked.Exchange(ref _hasUnsavedChanges, 0) != 0)
                _starts.Remember(_known);
        }
        catch (FileSystemException)
        {
            // A full disk is no reason to refuse a peer. The next connection tries again.
            Volatile.Write(ref _hasUnsavedChanges, 1);
        }
    }

    private sealed record Claim(MemberId Member, string Name);
}
