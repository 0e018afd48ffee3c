using System.Globalization;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Lifecycle.History;

/// <summary>
/// Persists <see cref="CommittedTerms"/> across restarts (docs/internals/storage-format.md, TERMS). A missing, outdated or
/// corrupt file is safe: it only makes a diverged history harder to detect.
/// </summary>
/// <param name="files">The file system.</param>
/// <param name="folder">The member's folder.</param>
/// <param name="syncs">Whether the file survives a crash of the machine.</param>
internal sealed class TermsFile(IFileSystem files, string folder, bool syncs)
{
    private const string FileName = "TERMS";

    private readonly DirectoryFiles _files = new(files, folder, syncs);
    private readonly Lock _gate = new();
    private (Term Term, uint Fingerprint) _saved;

    /// <summary>Formats spans as <c>term:first:last:fingerprint,...</c>, in hexadecimal digits.</summary>
    public static string Format(IEnumerable<TermSpan> spans) =>
        string.Join(',', spans.Select(static span => $"{span.Term.Value:x}:{span.First.Value:x}:{span.Last.Value:x}:{span.Fingerprint:x}"));

    /// <summary>Parses the output of <see cref="Format"/>. Returns an empty list for any other text.</summary>
    public static List<TermSpan> Parse(string text)
    {
        List<TermSpan> spans = [];
        foreach (string part in text.Split(','))
        {
            if (Array.ConvertAll(part.Split(':'), Number) is not [{ } term, { } first, { } last, { } fingerprint] || first > last || fingerprint > uint.MaxValue)
                return [];

            spans.Add(new TermSpan(new Term(term), new LogIndex(first), new LogIndex(last), (uint)fingerprint));
        }

        return spans;
    }

    /// <summary>Reads the file, and continues it with the committed part of the log.</summary>
    public CommittedTerms Load(RecoveredLog log)
    {
        string text = ChecksummedLine.Parse(_files.Read(FileName));

        // Without fsync, the log may have lost entries that the file covers, and a lone member continues from the shorter log.
        List<TermSpan> spans = [.. Parse(text).Where(span => span.First <= log.Applied).Select(span => span.Last <= log.Applied
            ? span
            : span with { Last = log.Applied, Fingerprint = span.First < log.Applied ? span.Fingerprint : 0 })];

        // The log knows the term of the entry before its first, so a file that is older than the checkpoint continues up to there.
        if (log.Snapshot is { } start && spans is [.., var last])
        {
            if (last.Term == start.Term)
                spans[^1] = last with { Last = start.Index };
            else if (last.Term > start.Term || last.Last == start.Index)
                spans.Clear();
        }

        var terms = new CommittedTerms(spans);
        terms.Add([.. log.Entries.TakeWhile(entry => entry.Index <= log.HardState.Commit)]);
        return terms;
    }

    /// <summary>Saves the terms if there is a new one. Call it before a checkpoint or a snapshot becomes durable. Any thread.</summary>
    public void Save(CommittedTerms terms)
    {
        lock (_gate)
        {
            if (terms.Newest(1) is not [var last] || _saved == (last.Term, last.Fingerprint))
                return;

            try
            {
                _files.Replace(FileName, FileName + ".tmp", ChecksummedLine.Format(Format(terms.Newest())));
                _saved = (last.Term, last.Fingerprint);
            }
            catch (FileSystemException e) when (e.Error == FileSystemError.NoSpace)
            {
                // The next checkpoint tries again.
            }
        }
    }

    private static ulong? Number(string text) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong value) ? value : null;
}
