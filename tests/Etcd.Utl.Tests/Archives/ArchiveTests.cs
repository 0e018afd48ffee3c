using Etcd.Protocol.Etcdserverpb;
using Etcd.Server;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Commands;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io.Os;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Utl.Tests.Archives;

/// <summary>Goal: the archive of a member gives back what the member had, by the commands that people type.</summary>
public sealed class ArchiveTests : IDisposable
{
    private readonly TempFolder _temp = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Archive => _temp.File("archive");

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task A_restore_warns_of_fenced_writes_only_if_the_revision_may_fall()
    {
        (long old, long last) = await WriteAsync("data", 20);
        string[] archive = ["archive", "restore", Archive, "--to", $"{old}"];
        string[] snapshot = ["snapshot", "restore", _temp.File("old.db")];
        string[] advised = ["--bump-revision", "1000000000", "--mark-compacted"];
        await Utl.SucceedAsync([.. archive, "--snapshot", snapshot[^1]]);

        Assert.Equal($"{last + 1_000_000_000}", (await Utl.SucceedAsync("snapshot", "status", snapshot[^1])).Split(", ")[1]);
        Assert.DoesNotContain("fenced write", await StderrAsync(archive), StringComparison.Ordinal);
        Assert.Matches($"fenced write.*{string.Join(' ', advised)}", await StderrAsync(snapshot));
        Assert.DoesNotContain("fenced write", await StderrAsync([.. snapshot, .. advised]), StringComparison.Ordinal);
        Assert.Contains(
            $"from {last} to {old + 1}, so fenced writes will be refused", await StderrAsync([.. archive, "--bump-revision=1", "--mark-compacted"]), StringComparison.Ordinal);

        async Task<string> StderrAsync(string[] command)
        {
            CommandResult result = await Utl.RunAsync([.. command, "--data-dir", _temp.File(Path.GetRandomFileName())]);
            Assert.True(result.ExitCode == 0, result.ToString());
            return result.Stderr;
        }
    }

    [Fact]
    public async Task Member_restored_to_a_revision_continues_the_same_archive()
    {
        (long old, long last) = await WriteAsync("data", 20);
        string[] listed = (await Utl.SucceedAsync("archive", "list", Archive)).TrimEnd('\n').Split(", ");
        Assert.Equal(["1", $"{last}", "1"], listed[3..]);
        Assert.Contains($"\"lastRevision\":{last}", await Utl.SucceedAsync("archive", "list", Archive, "-w", "json"), StringComparison.Ordinal);
        Assert.Contains("FIRST REVISION", await Utl.SucceedAsync("archive", "list", Archive, "-w", "table"), StringComparison.Ordinal);

        string restored = _temp.File("restored");
        Assert.StartsWith(
            $"Restored revision {old} of timeline {listed[0]} to {restored}\nTime reached: 2",
            await Utl.SucceedAsync("archive", "restore", Archive, "--to", $"{old}", "--data-dir", restored, "--bump-revision=0"),
            StringComparison.Ordinal);
        string file = _temp.File("old.db");
        await Utl.SucceedAsync("archive", "restore", Archive, "--to", $"{old}", "--snapshot", file, "--bump-revision=0");
        Assert.StartsWith($"{old}", (await Utl.SucceedAsync("snapshot", "status", file)).Split(", ")[1], StringComparison.Ordinal);
        Assert.Equal(await Utl.SucceedAsync("hashkv", "--rev", $"{old}", _temp.File("data")), await Utl.SucceedAsync("hashkv", restored));
        Assert.Equal(["archive", "data", "old.db", "restored"], Directory.EnumerateFileSystemEntries(_temp.File("")).Select(Path.GetFileName).Order());

        (_, long next) = await WriteAsync("restored", 3);
        Assert.Equal(old + 3, next);
        string[] timelines = (await Utl.SucceedAsync("archive", "list", Archive)).TrimEnd('\n').Split('\n');
        Assert.Equal(2, timelines.Length);
        // Nothing tells a drill from a recovery.
        string[] newest = ["archive", "restore", Archive, "--snapshot", _temp.File("newest.db")];
        await Utl.FailAsync(1, "the newest state is ambiguous", newest);
        await Utl.FailAsync(1, $"revision {next} is ambiguous", [.. newest, "--to", $"{next}"]);
        Assert.Contains(
            $"Restored revision {next} ", await Utl.SucceedAsync([.. newest, "--timeline", timelines[1].Split(", ")[0]]), StringComparison.Ordinal);
        string first = timelines[0].Split(", ")[0];
        Assert.Contains(
            $"Restored revision {last} ",
            await Utl.SucceedAsync("archive", "restore", Archive, "--timeline", first, "--snapshot", _temp.File("first.db")),
            StringComparison.Ordinal);
        await Utl.FailAsync(128, $"forked at revision {old} of {first}", "archive", "keep", Archive);
        Assert.Contains($"Gave up revision {next},", await Utl.SucceedAsync("archive", "keep", Archive, "--timeline", first), StringComparison.Ordinal);
        Assert.Contains($"Restored revision {last} ", await Utl.SucceedAsync("archive", "restore", Archive, "--snapshot", _temp.File("kept.db")), StringComparison.Ordinal);
        string verified = await Utl.SucceedAsync("archive", "verify", Archive);
        Assert.Contains($"  revision {next}: the end of the log\n", verified, StringComparison.Ordinal);
        Assert.Contains("as 1 member had it", verified, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Invalid_restore_is_rejected_and_leaves_no_files()
    {
        await Utl.FailAsync(1, $"open {Archive}: no such file or directory", "archive", "list", Archive);
        Directory.CreateDirectory(Archive);
        await Utl.FailAsync(1, "the archive is empty", "archive", "restore", Archive, "--data-dir", _temp.File("new"));
        (_, long last) = await WriteAsync("data", 5);
        string target = _temp.File("new");
        string[] restore = ["archive", "restore", Archive, "--data-dir", target];
        await Utl.FailAsync(1, $"the archive does not have revision {last + 1}; it has revisions 1 to {last}", [.. restore, "--to", $"{last + 1}"]);
        await Utl.FailAsync(1, "the archive does not have 2001-", [.. restore, "--to", "2001-01-01 12:00"]);
        await Utl.FailAsync(128, "is not a revision (1042), duration (10m) or time", [.. restore, "--to", "yesterday"]);
        await Utl.FailAsync(128, "requires either --data-dir or --snapshot", "archive", "restore", Archive);
        await Utl.FailAsync(128, "is not a revision", [.. restore, "--to", ""]);
        await Utl.FailAsync(128, "--s3-endpoint needs", [.. restore, "--s3-endpoint", "http://127.0.0.1:1"]);
        await Utl.FailAsync(
            128, "each member could get another state", [.. restore, "--to", "1s", "--initial-cluster", "default=http://localhost:2380,b=http://localhost:2381"]);
        await Utl.FailAsync(1, "the archive has no timeline x", [.. restore, "--timeline", "x"]);
        await Utl.FailAsync(1, "not empty", "archive", "restore", Archive, "--data-dir", _temp.File("data"));
        Assert.False(Path.Exists(target));

        string piece = Directory.EnumerateFiles(Archive, "*.wal.gz", SearchOption.AllDirectories).Order().Last();
        await Utl.FailAsync(1, "Choose a writable directory with --scratch-dir", "archive", "verify", Archive, "--scratch-dir", piece);
        byte[] content = await File.ReadAllBytesAsync(piece, Cancel);
        content[content.Length / 2] ^= 0xff;
        await File.WriteAllBytesAsync(piece, content, Cancel);
        await Utl.FailAsync(1, $"{Path.GetFileName(piece)} is corrupt", "archive", "verify", Archive);
        await Utl.FailAsync(1, $"{Path.GetFileName(piece)} is corrupt", restore);
        Assert.False(Path.Exists(target));
    }

    [Fact]
    public async Task An_archive_of_release_f1cf85a0_opens_whole_and_its_member_continues_it()
    {
        using var archive = new DataDirectoryFixture("f1cf85a0-archive");
        using var folder = new DataDirectoryFixture("f1cf85a0");
        Directory.Move(archive.DataDir, Archive);
        Directory.Move(folder.DataDir, _temp.File("data"));
        await Utl.SucceedAsync("archive", "verify", Archive);
        Assert.StartsWith("1874783692, 106", await HashAsync(), StringComparison.Ordinal);
        Assert.StartsWith("3015562444, 63", await HashAsync("--to", "63"), StringComparison.Ordinal);

        await WriteAsync("data", 2);
        Assert.Equal(2, Directory.GetDirectories(Archive).Length);
        Assert.Equal(await Utl.SucceedAsync("hashkv", _temp.File("data")), await HashAsync());
        Assert.StartsWith("3015562444, 63", await HashAsync("--to", "63"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("8fabe3d1", "106225418, 23", "16", "737868522")]
    [InlineData("4a210bdd", "1726322636, 1000000115", "111", "2580150907")]
    [InlineData("6b9eacd3", "3154229121, 28", "28", "3154229121")]
    [InlineData("e9e10dd7", "1507619696, 56", "56", "1507619696")]
    [Trait("Category", "CI")]
    public async Task A_released_archive_with_sign_ins_verifies_and_restores(string release, string end, string revision, string hash)
    {
        using var archive = new DataDirectoryFixture($"{release}-archive");
        Directory.Move(archive.DataDir, Archive);
        await Utl.SucceedAsync("archive", "verify", Archive);
        Assert.StartsWith(end, await HashAsync(), StringComparison.Ordinal);
        Assert.StartsWith($"{hash}, {revision}", await HashAsync("--to", revision), StringComparison.Ordinal);
    }

    private async Task<string> HashAsync(params string[] point)
    {
        string folder = _temp.File(Path.GetRandomFileName());
        await Utl.SucceedAsync(["archive", "restore", Archive, "--data-dir", folder, "--bump-revision=0", .. point]);
        return await Utl.SucceedAsync("hashkv", folder);
    }

    /// <summary>Runs a member until it has written. Its stop archives the rest.</summary>
    /// <returns>The revision halfway, and the last one.</returns>
    private async Task<(long Middle, long Last)> WriteAsync(string folder, int writes)
    {
        var options = new ServerOptions
        {
            DataDir = _temp.File(folder),
            Archive = new ArchiveLocation(Archive, ""),
            ArchivePace = new ArchiveOptions { Interval = TimeSpan.FromMilliseconds(20) },
        };
        await using ServerMember member = MemberThreads.Open(options, OsFileSystem.Instance, TimeProvider.System, NullLogger.Instance);
        member.Start();
        await member.Started.WaitAsync(Patience, Cancel);
        await UntilArchivedAsync(member);
        long middle = 0;
        for (int i = 0; i < writes; i++)
        {
            var put = new PutRequest { Key = ByteString.CopyFromUtf8($"k{i}"), Value = ByteString.CopyFromUtf8("v") };
            await member.Api.Proposals.ProposeAsync(RaftCommand.Create(RaftCommandKind.Put, put.ToByteArray()));
            middle = i == writes / 2 ? member.Revision : middle;
        }

        return (middle, member.Revision);
    }

    private async Task UntilArchivedAsync(ServerMember member)
    {
        var reader = new ArchiveReader(new DirectoryArchiveTarget(OsFileSystem.Instance, Archive, "test"), OsFileSystem.Instance, TimeProvider.System, static work => Task.Run(work));
        await UntilAsync(() => reader.List() is [var newest, ..] && newest.End?.Last >= member.Applied && newest.LastRevision == member.Revision);
    }
}
