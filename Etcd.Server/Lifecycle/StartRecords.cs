using System.Text;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// The records that a member keeps in addition to its log (docs/internals/storage-format.md, STARTS). They hold the first
/// starts of its peers, so that it recognizes a peer that returns without its data, and the conditions for its own next start.
/// Any thread.
/// </summary>
/// <param name="files">The file system.</param>
/// <param name="folder">The member's folder; created with the first record.</param>
/// <param name="syncs">Whether records survive a crash of the machine.</param>
internal sealed class StartRecords(IFileSystem files, string folder, bool syncs)
{
    private const string FileName = "STARTS";
    private const string TemporaryName = "STARTS.tmp";
    private const string Own = "own";
    private const string IncarnationPrefix = "incarnation-";
    private const string Replaced = "replaced";
    private const string RetiredPrefix = "retired-";
    private const string Forced = "forced";
    private const string AcceptedKey = "accepted";
    private const string Copy = "copy";
    private const string History = "history";
    private const string Voter = "voter";
    private const string Learner = "learner";

    // This line is a checksum only if it is the last of several. A file that release 0.3.0 or earlier wrote last has none, or a stale
    // one in its first line.
    private const string ChecksumPrefix = "#crc32 ";
    private const int ChecksumLength = 16;

    private readonly DirectoryFiles _files = new(files, folder, syncs);
    private readonly Lock _gate = new();
    private Dictionary<string, string>? _records;

#pragma warning disable RS0030 // It is only compared for equality, so a simulation stays repeatable.
    /// <inheritdoc cref="FirstStartResponse.Process"/>
    public string Process { get; } = $"{Guid.NewGuid():N}";
#pragma warning restore RS0030

    /// <summary>Whether this member has asked to be replaced, and has not yet regained its previous role.</summary>
    public bool IsReplaced => Value(Replaced) is not null;

    /// <summary>Whether it was a voter before.</summary>
    public bool WasVoter => Value(Replaced) == Voter;

    /// <summary>Whether --force-new-cluster was set at the last start.</summary>
    public bool WasForceUsed => Value(Forced) is not null;

    /// <summary>Why this member's data must not be served; usually null.</summary>
    public HistoryVerdict? HistoryVerdict => Value(History) is { } text ? HistoryVerdict.Parse(text) : null;

    /// <summary>The <see cref="MemberReport.DataName"/> of all data whose loss an operator has accepted in a recovery at this member.</summary>
    public string[] Accepted => Value(AcceptedKey)?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [];

    /// <summary>Whether this data is a copy: a start with different peer URLs has found the original running.</summary>
    public bool IsCopy => Value(Copy) is not null;

    /// <summary>The member whose first start has begun here, and that has not taken part yet; usually none.</summary>
    public MemberId PendingMember =>
        Value(Own)?.Split(' ') is [var id, _] && PeerIdentity.TryParseId(id, out MemberId member) ? member : MemberId.None;

    /// <summary>
    /// The name of this member's first start, if it has begun but the member has not participated yet; otherwise null.
    /// </summary>
    public string? Pending(MemberId self) => PendingMember == self ? Value(Own)!.Split(' ')[1] : null;

    /// <summary>Records that the first start of this member has begun.</summary>
    public void Begin(MemberId self, string start) => Change(records =>
    {
        records[Own] = $"{self} {start}";
        // Incarnations describe the history in a log, and that log is gone.
        foreach (MemberId member in Incarnations().Keys)
            records.Remove(IncarnationPrefix + member);
    });

    /// <summary>Records that this member participates from now on. If its log is ever missing, the data was lost.</summary>
    public void MarkParticipating()
    {
        if (Value(Own)?.Split(' ') is not [var self, var start])
            return;

        Change(records =>
        {
            records.Remove(Own);
            records[IncarnationPrefix + self] = start;
        });
    }

    /// <summary>The first starts that other members have announced here. Some of those members may never have participated.</summary>
    public Dictionary<MemberId, string> Announced() => ByMember("");

    /// <summary>The first starts that have taken part in this member's cluster, including its own.</summary>
    public Dictionary<MemberId, string> Incarnations() => ByMember(IncarnationPrefix);

    /// <summary>Adds to <see cref="Incarnations"/>.</summary>
    /// <exception cref="FileSystemException">They could not be recorded.</exception>
    public void Remember(IEnumerable<KeyValuePair<MemberId, string>> incarnations) => Change(records =>
    {
        foreach ((MemberId member, string start) in incarnations)
            records[IncarnationPrefix + member] = start;
    });

    /// <summary>Records that this member has asked to be replaced.</summary>
    public void BeginReplacement(bool wasVoter) => Change(records => records[Replaced] = wasVoter ? Voter : Learner);

    public void EndReplacement() => Forget(Replaced);

    public void MarkForceUsed()
    {
        if (!WasForceUsed)
            UnlessDiskIsFull(() => Change(static records => records[Forced] = "yes"));
    }

    public void ResetForceUsed() => UnlessDiskIsFull(() => Forget(Forced));

    public void Accept(IEnumerable<string> dataNames) => Change(records => records[AcceptedKey] = string.Join(' ', dataNames));

    public void NoteCopy(bool isCopy) => UnlessDiskIsFull(isCopy ? () => Change(static records => records[Copy] = "yes") : () => Forget(Copy));

    /// <summary>Rewrites a file that has no checksum.</summary>
    public void AddChecksum()
    {
        if (Encoding.ASCII.GetString(_files.Read(FileName)) is { Length: > 0 } text && !HasChecksum(text))
            UnlessDiskIsFull(() => Change(static _ => { }));
    }

    /// <summary>Discards the cached records. Call it after the member's directory was replaced.</summary>
    public void Reload()
    {
        lock (_gate)
            _records = null;
    }

    public void SaveVerdict(HistoryVerdict historyVerdict) => Change(records => records[History] = historyVerdict.Format());

    /// <summary>Clears the verdict, because an operator has chosen this member's data.</summary>
    public void ClearVerdict() => Forget(History);

    /// <summary>Records that these removed members may join again under new IDs.</summary>
    /// <exception cref="FileSystemException">They could not be recorded.</exception>
    public void Retire(IReadOnlyList<MemberId> removed)
    {
        if (removed.All(IsRetired))
            return;

        Change(records =>
        {
            foreach (MemberId member in removed)
                records[RetiredPrefix + member] = "yes";
        });
    }

    public bool IsRetired(MemberId member) => Value(RetiredPrefix + member) is not null;

    /// <summary>Whether a member has announced its first start here.</summary>
    public bool Knows(MemberId member) => Value(member.ToString()) is not null;

    /// <summary>Answers another member, and remembers its start if it is about to take part.</summary>
    /// <param name="question">The question.</param>
    /// <param name="isEmpty">Whether this member has no data.</param>
    /// <param name="isKnown">Whether the cluster's log proves that the other member has taken part.</param>
    /// <exception cref="FileSystemException">The start could not be recorded.</exception>
    public FirstStartResponse Answer(FirstStartRequest question, bool isEmpty, bool isKnown)
    {
        lock (_gate)
        {
            string member = question.Member.ToString();
            string? start = Value(member);
            bool hasTakenPart = isKnown || (start is not null && start != question.Start);
            if (!hasTakenPart && question.Start.Length > 0 && start is null)
                Change(records => records[member] = question.Start);

            return new FirstStartResponse(isEmpty, hasTakenPart) { Process = isEmpty ? Process : "" };
        }
    }

    private static string ChecksumLine(string text) => $"{ChecksumPrefix}{ChecksummedLine.Checksum(text)}\n";

    private static bool HasChecksum(string text) =>
        text.Length > ChecksumLength && text[^ChecksumLength..].StartsWith(ChecksumPrefix, StringComparison.Ordinal);

    // A full disk must not stop a start. The next one tries again.
    private static void UnlessDiskIsFull(Action change)
    {
        try
        {
            change();
        }
        catch (FileSystemException e) when (e.Error == FileSystemError.NoSpace)
        {
        }
    }

    private string? Value(string name)
    {
        lock (_gate)
            return Read().GetValueOrDefault(name);
    }

    private Dictionary<MemberId, string> ByMember(string prefix)
    {
        var found = new Dictionary<MemberId, string>();
        lock (_gate)
        {
            foreach ((string name, string start) in Read())
            {
                if (name.StartsWith(prefix, StringComparison.Ordinal) && PeerIdentity.TryParseId(name[prefix.Length..], out MemberId member))
                    found[member] = start;
            }
        }

        return found;
    }

    private void Forget(string name)
    {
        lock (_gate)
        {
            if (Read().ContainsKey(name))
                Change(records => records.Remove(name));
        }
    }

    private void Change(Action<Dictionary<string, string>> change)
    {
        lock (_gate)
        {
            var next = new Dictionary<string, string>(Read(), StringComparer.Ordinal);
            change(next);
            files.CreateDirectoryDurably(folder);
            string text = string.Concat(next.OrderBy(r => r.Key, StringComparer.Ordinal).Select(r => $"{r.Key} {r.Value}\n"));
            _files.Replace(FileName, TemporaryName, Encoding.ASCII.GetBytes(text.Length == 0 ? "" : text + ChecksumLine(text)));
            _records = next;
        }
    }

    private Dictionary<string, string> Read() => _records ??= Parse(Encoding.ASCII.GetString(_files.Read(FileName)));

    private Dictionary<string, string> Parse(string text)
    {
        if (HasChecksum(text) && text[^ChecksumLength..] != ChecksumLine(text[..^ChecksumLength]))
        {
            throw new IOException(
                $"{_files.PathOf(FileName)} is corrupt: its checksum does not match. It holds no keys. "
                + "If this member was serving, delete the file and start the member again");
        }

        Dictionary<string, string> records = new(StringComparer.Ordinal);
        foreach (string line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(static line => line[0] != ChecksumPrefix[0]))
            records[line.Split(' ')[0]] = line.Split(' ', 2)[^1];

        return records;
    }
}
