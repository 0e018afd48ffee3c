using System.Text;
using System.Text.RegularExpressions;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.TestKit;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Utl.Tests.BitFlips;

/// <summary>
/// Goal: in every file of a data directory, a flipped bit is harmless, repaired, or reported as corruption of that file. Method: lists real
/// data directories, flips one bit at a time, starts the members, and compares what a client sees with a start without the flip.
/// </summary>
public sealed partial class BitFlipTests(ITestOutputHelper output)
{
    private const string Failed = "failed: ";

    private enum Outcome
    {
        /// <summary>It was harmless, or repaired.</summary>
        Served,

        /// <summary>The start, or the recovery, has failed. Its error and <c>verify</c> name the file.</summary>
        Refused,

        /// <summary>Some calls of a member without peers fail, and none returns wrong data. Its log and <c>verify</c> name the file.</summary>
        CallsFailed,
    }

    public static TheoryData<Origin> Origins => [.. Enum.GetValues<Origin>()];

    /// <summary>Each recovery takes seconds.</summary>
    public static TheoryData<Origin> QuickOrigins => [Origin.Lone, Origin.LiveRestore, Origin.Restored, Origin.ReceivedSnapshot];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(QuickOrigins))]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public Task A_flipped_bit_in_any_file_is_harmless_repaired_or_reported(Origin origin) => SweepAsync(origin, samples: 1, smallBytes: 0);

    [Theory]
    [MemberData(nameof(Origins))]
    [Trait("Category", "Slow")]
    public Task A_flipped_bit_in_any_byte_is_harmless_repaired_or_reported(Origin origin) => origin switch
    {
        Origin.Lone or Origin.OneOfThree => SweepAsync(origin, samples: 48, smallBytes: 400),
        Origin.Survivor => SweepAsync(origin, samples: 4, smallBytes: 0),
        _ => SweepAsync(origin, samples: 24, smallBytes: 24),
    };

    /// <summary>Bytes that only a checksum protects, or that decide how the rest of the file is read. A sample would rarely hit them.</summary>
    [Theory]
    [InlineData(Origin.Lone, "archive", "Z-", -1)]
    [InlineData(Origin.Lone, ".jwks", "\"kid\":\"", 7)]
    [InlineData(Origin.Lone, ".jwks", "}]}", 3)]
    [InlineData(Origin.Lone, "key.pem", "MHcCAQEEI", 20)]
    [InlineData(Origin.Lone, "MANIFEST", "etcdnMAN", 8)]
    [InlineData(Origin.Lone, "db", "This is", 0)]
    [InlineData(Origin.Restored, "db", StoppedSiteImage.Marker, 0)]
    [InlineData(Origin.ReceivedSnapshot, ".snap.db", StoppedSiteImage.Marker, 0)]
    [InlineData(Origin.Recovered, ".snap.db", StoppedSiteImage.Marker, 0)]
    [Trait("Category", "CI")]
    public async Task A_flipped_bit_that_leaves_a_file_well_formed_is_noticed(Origin origin, string suffix, string text, int distance)
    {
        await using StoppedSiteImage stoppedSiteImage = await StoppedSiteImage.BuildAsync(origin);
        (string path, byte[] content, _) = stoppedSiteImage.Image.Files.Single(f => f.Path.EndsWith(suffix, StringComparison.Ordinal));
        int found = content.AsSpan().IndexOf(Encoding.ASCII.GetBytes(text));
        Assert.True(found >= 0);
        await TryAsync(stoppedSiteImage, await ExpectAsync(stoppedSiteImage), path, found + distance, bit: 0);
    }

    private Task SweepAsync(Origin origin, int samples, int smallBytes) => Seeded.EachAsync(1, async seed =>
    {
        var random = new Random(seed);
        await using StoppedSiteImage stoppedSiteImage = await StoppedSiteImage.BuildAsync(origin);
        string[] expected = await ExpectAsync(stoppedSiteImage);
        List<string> failures = [];
        foreach ((string path, byte[] content, long length) in stoppedSiteImage.Image.Files.Where(static f => f.Length > 0))
        {
            // Most of a large file is padding. One sample stands for all of it.
            long[] used =
                [.. Enumerable.Range(0, content.Length).Where(i => content[i] != 0).Select(static i => (long)i), Math.Min(content.Length, length - 1)];
            long[] offsets = length <= smallBytes ? [.. Enumerable.Range(0, (int)length).Select(static i => (long)i)] : random.GetItems(used, samples);
            List<Outcome> outcomes = [];
            foreach (long offset in offsets.Distinct())
            {
                int bit = random.Next(8);
                if (await Record.ExceptionAsync(async () => outcomes.Add(await TryAsync(stoppedSiteImage, expected, path, offset, bit))) is not { } failure)
                    continue;

                failures.Add($"{path}, byte {offset}, bit {bit}: {failure.Message}");
                break;
            }

            output.WriteLine($"{origin} {Path.GetRelativePath(stoppedSiteImage.Subject.DataDir, path)}: {string.Join(", ", outcomes.CountBy(static o => o))}");
        }

        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
    });

    private static async Task<string[]> ExpectAsync(StoppedSiteImage stoppedSiteImage)
    {
        stoppedSiteImage.Reset();
        Assert.Null(await StartAsync(stoppedSiteImage));
        string[] seen = await ObserveAsync(stoppedSiteImage);
        Assert.DoesNotContain(seen, IsFailure);
        string[] expected = [.. seen, await WriteAsync(stoppedSiteImage)];
        await stoppedSiteImage.Site.StopAsync();
        return expected;
    }

    private static async Task<Outcome> TryAsync(StoppedSiteImage stoppedSiteImage, string[] expected, string path, long offset, int bit)
    {
        stoppedSiteImage.Reset();
        using (Microsoft.Win32.SafeHandles.SafeFileHandle file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite))
        {
            byte[] one = new byte[1];
            RandomAccess.Read(file, one, offset);
            RandomAccess.Write(file, [(byte)(one[0] ^ (1 << bit))], offset);
        }

        Outcome outcome;
        string? refusal;
        try
        {
            refusal = await StartAsync(stoppedSiteImage);
            outcome = refusal is null ? await JudgeAsync(stoppedSiteImage, expected) : Outcome.Refused;
        }
        finally
        {
            await stoppedSiteImage.Site.StopAsync();
        }

        if (outcome != Outcome.Served)
        {
            // A start first renames a recovered directory.
            string name = Path.GetRelativePath(stoppedSiteImage.Site.Root, path).Replace("member.recovered", "member", StringComparison.Ordinal);
            RequireNamed(name, refusal ?? string.Join('\n', stoppedSiteImage.Subject.Lines));
            RequireNamed(name, (await Utl.RunAsync("verify", "--data-dir", stoppedSiteImage.Subject.DataDir)).Output);
        }

        return outcome;
    }

    /// <returns>The error; null once all members serve.</returns>
    private static async Task<string?> StartAsync(StoppedSiteImage stoppedSiteImage)
    {
        SiteMember subject = stoppedSiteImage.Subject;
        foreach (SiteMember member in stoppedSiteImage.Members)
            member.Launch();

        if (stoppedSiteImage.Origin == Origin.Survivor)
        {
            await UntilAsync(() => subject.Process.IsCompleted || subject.Member is not null);
            if (!subject.Process.IsCompleted && await Record.ExceptionAsync(stoppedSiteImage.Site.RecoverAsync) is { } refusal)
                return Assert.IsType<RecoveryException>(refusal).Message;
        }

        await UntilAsync(
            () =>
            {
                RequireNoVerdict(stoppedSiteImage);
                return HasGivenUp() || stoppedSiteImage.Members.All(static m => m.IsServing);
            },
            "a start",
            () => string.Join('\n', subject.Lines));
        return HasGivenUp() ? string.Join('\n', subject.Lines) : null;

        // A member that cannot replay its log stays unready, in case a peer appears.
        bool HasGivenUp() => subject.Process.IsCompleted || (stoppedSiteImage.Members.Count == 1 && subject is { IsServing: false, Member.Node.IsCorrupt: true }
            && subject.Lines.Any(static line => line.StartsWith("cannot repair the store", StringComparison.Ordinal)));
    }

    private static async Task<Outcome> JudgeAsync(StoppedSiteImage stoppedSiteImage, string[] expected)
    {
        bool hasFailed = false;
        // A member with peers must repair itself.
        await UntilAsync(
            async () =>
            {
                string[] seen = await ObserveAsync(stoppedSiteImage);
                Assert.Equal(expected[..^1].Where((_, i) => !IsFailure(seen[i])), seen.Where(static s => !IsFailure(s)));
                hasFailed = seen.Any(IsFailure);
                return !hasFailed || stoppedSiteImage.Members.Count == 1;
            },
            "a repair",
            () => string.Join('\n', stoppedSiteImage.Subject.Lines));
        if (!hasFailed)
            Assert.Equal(expected[^1], await WriteAsync(stoppedSiteImage));

        RequireNoVerdict(stoppedSiteImage);
        return hasFailed ? Outcome.CallsFailed : Outcome.Served;
    }

    /// <summary>Every member's keys, history, leases and membership.</summary>
    private static async Task<string[]> ObserveAsync(StoppedSiteImage stoppedSiteImage)
    {
        var call = new CallOptions(stoppedSiteImage.Headers, cancellationToken: Cancel);
        var all = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        // A recovery draws a new member ID.
        string Describe(Member member) => stoppedSiteImage.Origin == Origin.Survivor ? member.Name : $"{member.Name} {member.ID} {member.IsLearner}";
        List<string> seen = [];
        foreach (SiteMember member in stoppedSiteImage.Members)
        {
            await SeeAsync(async () => (await member.Kv.RangeAsync(all, call)).Kvs);
            await SeeAsync(async () => (await new Maintenance.MaintenanceClient(member.Channel).HashKVAsync(new(), call)).Hash);
            await SeeAsync(async () => (await new Lease.LeaseClient(member.Channel).LeaseLeasesAsync(new(), call)).Leases);
            await SeeAsync(async () =>
                string.Join(',', (await new Cluster.ClusterClient(member.Channel).MemberListAsync(new(), call)).Members.Select(Describe)));
        }

        return [.. seen];

        async Task SeeAsync(Func<Task<object>> read)
        {
            try
            {
                seen.Add($"{await read()}");
            }
            catch (RpcException e)
            {
                seen.Add(Failed + e.Status.Detail);
            }
        }
    }

    /// <summary>Writes a key, and describes the lineages that the archive has once the key is there.</summary>
    private static async Task<string> WriteAsync(StoppedSiteImage stoppedSiteImage)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("after") };
        long revision = 0;
        // A member can raise a CORRUPT alarm just before a replayed restore replaces the corrupt store. It must then disarm it.
        await UntilAsync(
            async () =>
            {
                try
                {
                    revision = (await stoppedSiteImage.Subject.Kv.PutAsync(put, stoppedSiteImage.Headers, cancellationToken: Cancel)).Header.Revision;
                    return true;
                }
                catch (RpcException e) when (e.StatusCode == StatusCode.DataLoss && stoppedSiteImage.Origin == Origin.LiveRestore)
                {
                    return false;
                }
            },
            "a write",
            () => string.Join('\n', stoppedSiteImage.Subject.Lines));
        await stoppedSiteImage.UntilArchivedAsync(revision);
        string[] tags =
            [.. Directory.GetDirectories(stoppedSiteImage.Site.Archive).SelectMany(Directory.GetFiles).Select(static path => Path.GetFileName(path)).Distinct()];
        int Count(string prefix) => tags.Count(tag => tag.StartsWith(prefix, StringComparison.Ordinal));
        return $"revision {revision}, {Count("lineage-")} lineages, {Count("fork")} forks, {Count("conflict-")} conflicts";
    }

    private static bool IsFailure(string seen) => seen.StartsWith(Failed, StringComparison.Ordinal);

    private static void RequireNoVerdict(StoppedSiteImage stoppedSiteImage) => Assert.All(stoppedSiteImage.Members, member => Assert.True(
        member.State is not (MemberState.RolledBack or MemberState.Diverged or MemberState.Removed or MemberState.Waiting)
            && member.Member?.Rivals is null or []
            && (member == stoppedSiteImage.Subject || !member.Process.IsCompleted),
        $"{member.Options.Name} is {member.State}:\n{string.Join('\n', member.Lines)}"));

    private static void RequireNamed(string file, string text) => Assert.True(
        text.Split('\n').Any(line => Regex.IsMatch(line, Regex.Escape(file) + @"(?![.\w])") && Corruption().IsMatch(line)),
            $"{file} is not called corrupt in:\n{text}");

    [GeneratedRegex("corrupt|damage|in file '.*' at position")]
    private static partial Regex Corruption();
}
