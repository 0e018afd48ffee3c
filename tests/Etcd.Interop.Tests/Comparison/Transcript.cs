using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Etcd.TestKit;

namespace Etcd.Interop.Tests.Comparison;

/// <summary>
/// A text file of commands, one per line, each with its answer below it. Lines are told apart by how far they are indented:
/// <code>
/// # a comment; before the first command there may also be "members: 3" and the like (see Setting)
/// etcdctl put k
///   &lt; a line that the command reads from stdin
///     a line of the answer
///   - a line that only etcd 3.5.16 answers
///   + a line that stands in its place from this server, as etcd 3.7.1 would answer
///   # where etcd 3.7.1's source says so
///   5 a line that only etcdctl 3.5.16 shows, whichever server it asks
///   7 a line that stands in its place from this project's etcdctl, as that of 3.7.1 would show it; nothing but the 7 if there is none
///  -7 the same, where only etcd 3.5.16 answers so
///  +7 the same, where only this server answers so
/// </code>
/// </summary>
internal sealed partial class Transcript
{
    private const string Indent = "    ";

    private readonly string _file;
    private readonly Dictionary<string, string> _settings = [];
    private readonly List<Exchange> _exchanges = [];

    private Transcript(string file)
    {
        _file = file;
        var before = new List<string>();
        foreach (string line in File.ReadLines(file))
        {
            if (line.StartsWith("  < ", StringComparison.Ordinal) || line == "  <")
            {
                _exchanges[^1].Input.Add(line.Length > 4 ? line[4..] : "");
            }
            else if (line.StartsWith(' '))
            {
                _exchanges[^1].Answer.Add(line);
            }
            else if (line.Length == 0 || line[0] == '#')
            {
                before.Add(line);
            }
            else if (_exchanges.Count == 0 && Setting().Match(line) is { Success: true } setting)
            {
                _settings.Add(setting.Groups[1].Value, setting.Groups[2].Value);
                before.Add(line);
            }
            else
            {
                _exchanges.Add(new Exchange(before, line));
                before = [];
            }
        }
    }

    /// <summary>Where they are: a folder for each subject.</summary>
    public static string Folder { get; } = Path.Combine(Repository.Root, "tests", "Etcd.Interop.Tests", "Comparison", "Transcripts");

    /// <summary>The names of all: folder and file.</summary>
    public static IEnumerable<string> Names { get; } =
        [.. Directory.EnumerateFiles(Folder, "*.txt", SearchOption.AllDirectories)
            .Select(f => Path.GetRelativePath(Folder, f)[..^4].Replace('\\', '/')).Order(StringComparer.Ordinal)];

    /// <summary>Those that the original has confirmed.</summary>
    public static GoldenConfirmations GoldenConfirmations { get; } = new(Folder, Names, static n => Read(n).OfOriginal());

    /// <summary>The commands with their answers.</summary>
    public IReadOnlyList<Exchange> Exchanges => _exchanges;

    /// <summary>How many members are asked; one that is alone says that it is "default" at http://localhost:2380.</summary>
    public int Members => int.Parse(_settings.GetValueOrDefault("members", "1"), CultureInfo.InvariantCulture);

    /// <summary>How many leaders a cluster elects because of the commands.</summary>
    public ulong Elections => ulong.Parse(_settings.GetValueOrDefault("elections", "0"), CultureInfo.InvariantCulture);

    /// <summary>The members' flags, as 3.7 calls them.</summary>
    public IReadOnlyList<string> Flags => _settings.GetValueOrDefault("flags")?.Split(' ') ?? [];

    /// <summary>Further flags of this project's server.</summary>
    public IReadOnlyList<string> OwnFlags => _settings.GetValueOrDefault("own flags")?.Split(' ') ?? [];

    /// <summary>Whether the member also listens with TLS, and asks clients for a certificate there.</summary>
    public bool Encrypts => _settings.ContainsKey("tls");

    public static Transcript Read(string name) => new(Path.Combine(Folder, name + ".txt"));

    /// <summary>Writes the file anew with what the original has answered; known differences stay where they still fit.</summary>
    public void Write(IEnumerable<IReadOnlyList<string>> answers)
    {
        IEnumerable<string> lines = _exchanges.Zip(answers).SelectMany(e => (IEnumerable<string>)
            [.. e.First.Before, e.First.Command, .. e.First.Input.Select(l => $"  < {l}".TrimEnd()), .. e.First.With(e.Second)]);
        File.WriteAllText(_file, string.Concat(lines.Select(l => l + "\n")));
    }

    /// <summary>What the original is asked and answers. Comments and this server's own answers may change without it.</summary>
    private string OfOriginal()
    {
        var text = new StringBuilder($"{Members} {Elections} {string.Join(' ', Flags)}{(Encrypts ? " tls" : "")}\n");
        foreach (Exchange exchange in _exchanges)
            text.AppendJoin('\n', [exchange.Command, .. exchange.Input.Select(static l => "< " + l), .. exchange.Expected(isOriginal: true, isOwnClient: false).Select(static l => "> " + l), ""]);

        return text.ToString();
    }

    [GeneratedRegex("^(members|elections|flags|own flags|tls): (.+)$")]
    private static partial Regex Setting();

    /// <summary>A command and its answer.</summary>
    /// <param name="Before">Comments and empty lines above it.</param>
    /// <param name="Command">The line that says what is done.</param>
    internal sealed record Exchange(IReadOnlyList<string> Before, string Command)
    {
        /// <summary>What the command reads from stdin.</summary>
        public List<string> Input { get; } = [];

        /// <summary>The answer as it is written, with the differences.</summary>
        public List<string> Answer { get; } = [];

        /// <summary>What is to be shown.</summary>
        /// <param name="isOriginal">Whether etcd 3.5.16 answers, and not this project's server.</param>
        /// <param name="isOwnClient">Whether this project's etcdctl shows it, and not that of 3.5.16.</param>
        public IEnumerable<string> Expected(bool isOriginal, bool isOwnClient) => Blocks().SelectMany(block =>
        {
            char server = isOriginal ? '-' : '+';
            string[] own = [.. block.Where(l => isOwnClient && l[2] == '7' && (l[1] == ' ' || l[1] == server))];
            return (own.Length > 0 ? own.Where(l => l.Length > 3) : block.Where(l => l[2] == ' ' || l[2] == server || (l[2] == '5' && !isOwnClient)))
                .Select(l => l[4..]);
        });

        /// <summary>The answer as it is to be written when the original has answered this.</summary>
        public IReadOnlyList<string> With(IReadOnlyList<string> original)
        {
            if (Expected(isOriginal: true, isOwnClient: false).SequenceEqual(original))
                return Answer;

            List<string> written = [.. original.Select(l => Indent + l)];
            int from = 0;
            foreach (IReadOnlyList<string> difference in Blocks().Where(b => b[0][2] != ' '))
            {
                string[] replaced = [.. difference.Where(l => l[2] is '-' or '5').Select(l => Indent + l[4..])];
                int at = Enumerable.Range(from, written.Count - from + 1)
                    .FirstOrDefault(i => written.Skip(i).Take(replaced.Length).SequenceEqual(replaced), -1);
                if (at >= 0)
                {
                    written.RemoveRange(at, replaced.Length);
                    written.InsertRange(at, difference);
                    from = at + difference.Count;
                }
            }

            return written;
        }

        /// <summary>The lines in blocks: those that are always the same, and those that differ.</summary>
        private List<List<string>> Blocks()
        {
            var all = new List<List<string>>();
            foreach (string line in Answer)
            {
                if (all.Count == 0 || all[^1][0][2] == ' ' != (line[2] == ' '))
                    all.Add([]);

                all[^1].Add(line);
            }

            return all;
        }
    }
}
