using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.DataDirectory;
using Etcd.Server.Io.Os;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Wal;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Member = Etcd.Server.Membership.Member;

namespace Etcd.Utl.Tests.DataDirectories;

/// <summary>
/// Goal: no command drops or includes a write after the commit index silently. Method: the data directory of one member of three that
/// crashed right after it appended an entry.
/// </summary>
public sealed class UncommittedTests : IDisposable
{
    private const string Report = "writes after its commit index 3, up to index 4 (puts: 1)";

    private static readonly InternalRaftRequest Put = new() { Put = new PutRequest { Key = ByteString.CopyFromUtf8("k") } };

    private readonly TempFolder _temp = new();

    private string Data => _temp.File("data");

    private string Backup => _temp.File("backup.db");

    private string[] Save => ["snapshot", "save", Backup, "--data-dir", Data];

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task A_save_needs_a_choice()
    {
        CrashAfter(Put);
        await Utl.FailAsync(1, Report, Save);
        await Utl.FailAsync(1, "must be include or exclude", [.. Save, "--uncommitted=yes"]);
        Assert.Empty(Directory.GetFiles(_temp.File("")));
    }

    [Theory]
    [InlineData("2", "--uncommitted=include")]
    [InlineData("1", "--uncommitted=exclude")]
    [InlineData("2", "--skip-damaged")]
    [InlineData("1", "--skip-damaged", "--uncommitted=exclude")]
    public async Task A_save_follows_the_choice(string revision, params string[] flags)
    {
        CrashAfter(Put);
        await ReportAsync([.. Save, .. flags]);
        Assert.Equal(revision, await SavedRevisionAsync());
    }

    [Fact]
    public async Task A_write_that_the_member_knew_to_be_committed_needs_no_choice()
    {
        CrashAfter(Put, isNoted: true);
        // A restart without a quorum gets only as far as the log's commit index.
        using (var end = LogEndFile.Open(OsFileSystem.Instance, Path.Combine(Data, "member", "store")))
            end.Record(new LogIndex(3));

        await Utl.SucceedAsync(Save);
        Assert.Equal("2", await SavedRevisionAsync());
    }

    [Fact]
    public async Task The_empty_entry_of_a_new_leader_needs_no_choice()
    {
        CrashAfter(new InternalRaftRequest());
        await Utl.SucceedAsync(Save);
    }

    [Theory]
    [InlineData("hashkv")]
    [InlineData("snapshot", "status")]
    [InlineData("verify", "--data-dir")]
    public async Task Inspections_report_the_writes_and_include_them_on_request(params string[] command)
    {
        const string SecondRevision = "(,|revision) 2,";
        CrashAfter(Put);
        Assert.DoesNotMatch(SecondRevision, await ReportAsync([.. command, Data]));
        Assert.Matches(SecondRevision, await ReportAsync([.. command, Data, "--uncommitted=include"]));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_migration_keeps_them_in_the_log()
    {
        CrashAfter(Put);
        await ReportAsync(Migrate("3.5"));
        await ReportAsync(["hashkv", _temp.File("etcd")]);
    }

    [Fact]
    public async Task A_pending_cluster_version_prevents_only_a_migration_to_a_lower_one()
    {
        CrashAfter(new InternalRaftRequest { ClusterVersionSet = new() { Ver = "3.6.0" } });
        await Utl.FailAsync(1, "about to agree on version 3.6.0", Migrate("3.5"));
        await Utl.SucceedAsync(Migrate("3.6"));
    }

    private static async Task<string> ReportAsync(string[] command)
    {
        CommandResult result = await Utl.RunAsync(command);
        Assert.True(result.ExitCode == 0 && result.Output.Contains(Report, StringComparison.Ordinal), result.ToString());
        return result.Stdout;
    }

    private string[] Migrate(string version) => ["migrate", "--data-dir", Data, "--target-version", version, "--output-dir", _temp.File("etcd")];

    private async Task<string> SavedRevisionAsync() => (await Utl.SucceedAsync("hashkv", Backup)).Split(", ")[1];

    private void CrashAfter(InternalRaftRequest request, bool isNoted = false)
    {
        Member[] members = [.. Enumerable.Range(1, 3).Select(i => new Member(new MemberId((ulong)i), [$"http://localhost:{i}"], false, $"m{i}", []))];
        using RecoveredMember member = MemberRecovery.Open(
            OsFileSystem.Instance,
            new MemberFolders(Path.Combine(Data, "member", "wal"), Path.Combine(Data, "member", "snap")),
            new MemberBootstrap(members[0].Id, 7, members),
            new WalOptions { SegmentBytes = 16 * 1024 });
        var entry = new Entry(new Term(1), new LogIndex(4), EntryType.Normal, request.ToByteArray());
        member.Wal.Append(null, [entry]);
        member.Wal.Sync();
        if (isNoted)
            member.End.Record(entry.Index);
    }
}
