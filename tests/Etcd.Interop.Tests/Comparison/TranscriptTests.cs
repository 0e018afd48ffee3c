using System.Text;
using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Comparison;

/// <summary>
/// Goal: etcdctl cannot tell this project's server from etcd's. Method: the commands of each transcript run on a fresh member or cluster of this server,
/// which must answer what is written down for it. The original, etcd 3.5.16, is asked only when a transcript has changed (<see cref="TestKit.GoldenConfirmations"/>).
/// This project's etcdctl runs them too, and must show the same.
/// Not here: the checks, which take a minute (<see cref="EtcdctlCheckTests"/>).
/// </summary>
public abstract class TranscriptTests
{
    private const int RunsMax = 5;

    private static readonly bool Updates = Environment.GetEnvironmentVariable("UPDATE_GOLDEN") == "1";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private protected static async Task CheckAsync(ServerProgram program, CtlProgram ctl, string name)
    {
        var transcript = Transcript.Read(name);
        IReadOnlyList<IReadOnlyList<string>> answers = await RunAsync(program, ctl, transcript);
        bool isOriginal = program == ServerProgram.Real;
        if (isOriginal && ctl == CtlProgram.Original && Updates)
        {
            transcript.Write(answers);
            Transcript.GoldenConfirmations.Add(name);
            return;
        }

        var report = new StringBuilder();
        foreach ((Transcript.Exchange exchange, IReadOnlyList<string> answer) in transcript.Exchanges.Zip(answers))
        {
            string[] expected = [.. exchange.Expected(isOriginal, ctl == CtlProgram.Own)];
            if (!expected.SequenceEqual(answer))
                report.Append($"\n{exchange.Command}\nis to answer:\n{string.Join('\n', expected)}\nanswers:\n{string.Join('\n', answer)}\n");
        }

        Assert.True(report.Length == 0, $"{name}, {program.Name}, {ctl}:\n{report}");
    }

    /// <summary>
    /// Answers tell who leads. Where a busy machine has made the members elect a leader of whom the transcript does not know, another cluster is asked.
    /// </summary>
    private static async Task<IReadOnlyList<IReadOnlyList<string>>> RunAsync(ServerProgram program, CtlProgram ctl, Transcript transcript)
    {
        for (int run = 1; ; run++)
        {
            await using Target target = await Target.StartAsync(program, transcript, Cancellation);
            ulong term = target.Cluster is null ? 0 : await target.Cluster.WaitForTermAsync(Cancellation);
            IReadOnlyList<IReadOnlyList<string>> answers = await AskAsync(target, ctl, transcript, program == ServerProgram.Real);
            if (target.Cluster is null || run == RunsMax || await target.Cluster.WaitForTermAsync(Cancellation) - term == transcript.Elections)
                return answers;
        }
    }

    private static async Task<IReadOnlyList<IReadOnlyList<string>>> AskAsync(Target target, CtlProgram ctl, Transcript transcript, bool isOriginal)
    {
        await using var session = new Session(target, ctl) { IsRecording = Updates };
        var answers = new List<IReadOnlyList<string>>();
        foreach (Transcript.Exchange exchange in transcript.Exchanges)
        {
            try
            {
                answers.Add(await session.AskAsync(exchange, [.. exchange.Expected(isOriginal, ctl == CtlProgram.Own)]));
            }
            catch (TimeoutException e)
            {
                throw new TimeoutException($"{exchange.Command}\n{e.Message}\nlog:\n{target.Log}", e);
            }
        }

        return answers;
    }
}

/// <summary>This project's server.</summary>
public sealed class OwnTranscriptTests : TranscriptTests
{
    public static TheoryData<string> OfMembers => [.. Transcript.Names.Where(n => Transcript.Read(n).Members == 1)];

    public static TheoryData<string> Others => [.. Transcript.Names.Where(n => Transcript.Read(n).Members == 1 && !OwnDocumentedTranscriptTests.IsDocumented(n))];

    [Theory]
    [MemberData(nameof(Others))]
    [Needs("etcd", "sh")]
    public Task Responses_match_the_golden_files(string name) => CheckAsync(ServerProgram.Ours, CtlProgram.Original, name);

    [Fact]
    public void Golden_files_are_confirmed_by_upstream_etcd() =>
        Assert.True(
            Transcript.GoldenConfirmations.Missing() is [],
            $"changed since the original was asked: {string.Join(", ", Transcript.GoldenConfirmations.Missing())}; docs/internals/testing.md has the command that asks it");
}

/// <summary>The commands of etcd's documentation, beside the other transcripts.</summary>
public sealed class OwnDocumentedTranscriptTests : TranscriptTests
{
    public static TheoryData<string> Documented => [.. Transcript.Names.Where(n => Transcript.Read(n).Members == 1 && IsDocumented(n))];

    internal static bool IsDocumented(string name) => name.StartsWith("documentation/", StringComparison.Ordinal);

    [Theory]
    [MemberData(nameof(Documented))]
    [Needs("etcd", "sh")]
    public Task Responses_match_the_golden_files(string name) => CheckAsync(ServerProgram.Ours, CtlProgram.Original, name);
}

/// <summary>Clusters of this project's server.</summary>
[Collection(ClusterQueues.Transcripts)]
public sealed class OwnClusterTranscriptTests : TranscriptTests
{
    public static TheoryData<string> OfClusters => [.. Transcript.Names.Where(n => Transcript.Read(n).Members > 1)];

    [Theory]
    [MemberData(nameof(OfClusters))]
    [Needs("etcd", "sh")]
    public Task Responses_match_the_golden_files(string name) => CheckAsync(ServerProgram.Ours, CtlProgram.Original, name);
}

/// <summary>This project's etcdctl, which asks this project's server.</summary>
public sealed class OwnEtcdctlTranscriptTests : TranscriptTests
{
    [Theory]
    [MemberData(nameof(OwnTranscriptTests.Others), MemberType = typeof(OwnTranscriptTests))]
    [Needs("sh")]
    public Task Etcdctl_output_matches_the_golden_files(string name) => CheckAsync(ServerProgram.Ours, CtlProgram.Own, name);

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(OwnDocumentedTranscriptTests.Documented), MemberType = typeof(OwnDocumentedTranscriptTests))]
    [Needs("sh")]
    public Task Etcdctl_output_of_documented_commands_matches_the_golden_files(string name) => CheckAsync(ServerProgram.Ours, CtlProgram.Own, name);
}

/// <summary>This project's etcdctl, which asks clusters of this project's server.</summary>
[Trait("Category", "Slow")]
[Collection(ClusterQueues.Transcripts)]
public sealed class OwnEtcdctlClusterTranscriptTests : TranscriptTests
{
    [Theory]
    [MemberData(nameof(OwnClusterTranscriptTests.OfClusters), MemberType = typeof(OwnClusterTranscriptTests))]
    [Needs("sh")]
    public Task Etcdctl_output_matches_the_golden_files(string name) => CheckAsync(ServerProgram.Ours, CtlProgram.Own, name);
}

/// <summary>This project's etcdctl, which asks the original.</summary>
[Trait("Category", "Slow")]
public sealed class OwnEtcdctlOfOriginalTranscriptTests : TranscriptTests
{
    public static IEnumerable<TheoryDataRow<string>> OfMembers => Rows(static t => t.Members == 1);

    [Theory]
    [MemberData(nameof(OfMembers))]
    [Needs("etcd", "sh")]
    public Task Etcdctl_output_matches_the_golden_files(string name) => CheckAsync(ServerProgram.Real, CtlProgram.Own, name);

    /// <summary>Where the original answers as this project's server does, etcdctl shows the same. So those transcripts are slow tests.</summary>
    internal static IEnumerable<TheoryDataRow<string>> Rows(Func<Transcript, bool> isWanted)
    {
        foreach (string name in Transcript.Names)
        {
            var transcript = Transcript.Read(name);
            if (!isWanted(transcript))
                continue;

            var row = new TheoryDataRow<string>(name);
            bool isDifferent = transcript.Exchanges.Any(static e => !e.Expected(isOriginal: true, isOwnClient: true).SequenceEqual(e.Expected(isOriginal: false, isOwnClient: true)));
            yield return isDifferent ? row : row.WithTrait("Category", "Slow");
        }
    }
}

/// <summary>This project's etcdctl, which asks clusters of the original.</summary>
[Trait("Category", "Slow")]
[Collection(ClusterQueues.Transcripts)]
public sealed class OwnEtcdctlOfOriginalClusterTranscriptTests : TranscriptTests
{
    public static IEnumerable<TheoryDataRow<string>> OfClusters => OwnEtcdctlOfOriginalTranscriptTests.Rows(static t => t.Members > 1);

    [Theory]
    [MemberData(nameof(OfClusters))]
    [Needs("etcd", "sh")]
    public Task Etcdctl_output_matches_the_golden_files(string name) => CheckAsync(ServerProgram.Real, CtlProgram.Own, name);
}

/// <summary>The original. UPDATE_GOLDEN=1 writes down what it answers, and that it has confirmed it.</summary>
[Trait("Category", "Slow")]
public sealed class OriginalTranscriptTests : TranscriptTests
{
    [Theory]
    [MemberData(nameof(OwnTranscriptTests.OfMembers), MemberType = typeof(OwnTranscriptTests))]
    [MemberData(nameof(OwnClusterTranscriptTests.OfClusters), MemberType = typeof(OwnClusterTranscriptTests))]
    [Needs("etcd", "sh")]
    public Task Responses_match_the_golden_files(string name) => CheckAsync(ServerProgram.Real, CtlProgram.Original, name);
}
