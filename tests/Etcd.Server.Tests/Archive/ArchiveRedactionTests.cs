using System.IO.Compression;
using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Commands;
using Etcd.Server.Tests.Node;
using Etcd.TestKit.Disk;
using Google.Protobuf;

namespace Etcd.Server.Tests.Archive;

/// <summary>Goal: the archive has no token or plaintext password, and leaders still recognize their own log in it.</summary>
public sealed class ArchiveRedactionTests
{
    private const string Secret = "SixteenLettersXY";

    private readonly SharedDisk _archive = new();

    [Fact]
    public void Sign_ins_leave_no_token_and_each_leader_continues_the_timeline()
    {
        TestCluster cluster = _archive.Start(3);
        for (int round = 0; round < 3; round++)
        {
            SignIn(cluster);
            TestMember leader = cluster.Elect();
            leader.Stop();
            cluster.Wait(5);
            leader.Boot();
        }

        RequireOneCleanTimeline(cluster);
    }

    [Fact]
    [Trait("Category", "CI")]
    public void A_timeline_is_continued_after_sign_ins_have_pushed_the_last_write_out_of_the_WAL()
    {
        TestCluster cluster = _archive.Start();
        string first = cluster[1].Disk.List(TestMember.Folders.Wal).First(static name => name.EndsWith(".wal", StringComparison.Ordinal));
        for (int i = 0; i < 200; i++)
        {
            SignIn(cluster, user: new string('u', 10_000));
            cluster.Wait(1);
        }

        Assert.DoesNotContain(first, cluster[1].Disk.List(TestMember.Folders.Wal));
        cluster[1].Stop();
        cluster[1].Boot();

        RequireOneCleanTimeline(cluster);
    }

    [Fact]
    public void An_old_volume_does_not_continue_a_timeline_that_has_only_sign_ins_after_it()
    {
        TestCluster cluster = _archive.Start();
        cluster.WriteAndWait();
        SimDisk old = cluster[1].Disk.Image(CrashKind.NothingUnsynced);
        for (int i = 0; i < 3; i++)
            SignIn(cluster);

        cluster[1].Stop();
        cluster[1].Disk = old;
        _archive.IsAway = true;
        cluster[1].Boot(forced: true);
        for (int i = 0; i < 5; i++)
            cluster.Write();

        _archive.IsAway = false;
        cluster.Wait(40);

        Assert.Equal(2, _archive.Reader().List().Count);
    }

    [Fact]
    [Trait("Category", "CI")]
    public void Plaintext_passwords_from_etcd_are_restored_as_the_hashes_that_the_members_have()
    {
        TestCluster cluster = _archive.Start();
        Propose(cluster, RaftCommandKind.AuthUserAdd, new AuthUserAddRequest { Name = "added", Password = Secret });
        Propose(cluster, RaftCommandKind.AuthUserAdd, new AuthUserAddRequest { Name = "none", Password = Secret, Options = new() { NoPassword = true } });
        Propose(cluster, RaftCommandKind.AuthUserAdd, new AuthUserAddRequest { Name = "both", Password = Secret, HashedPassword = "b3duIGhhc2g=" });
        Propose(cluster, RaftCommandKind.AuthUserAdd, new AuthUserAddRequest { Name = "changed" });
        Propose(cluster, RaftCommandKind.AuthUserChangePassword, new AuthUserChangePasswordRequest { Name = "changed", Password = Secret });
        cluster[1].Stop();
        cluster[1].Boot();

        RequireOneCleanTimeline(cluster);
        string restored = Encoding.Latin1.GetString(_archive.SnapshotAt(ArchivePoint.End));
        Assert.All(["added", "both", "changed"], user =>
            Assert.Contains(Encoding.Latin1.GetString(cluster[1].Machine.Auth.Current.Users[user].PasswordHash), restored, StringComparison.Ordinal));
    }

    private static void SignIn(TestCluster cluster, string user = "root") =>
        Propose(cluster, RaftCommandKind.Authenticate, new InternalAuthenticateRequest { Name = user, Password = Secret, SimpleToken = Secret });

    // Authentication is off, so a sign-in fails, but only after it has reached the log.
    private static void Propose(TestCluster cluster, RaftCommandKind kind, IMessage request) =>
        _ = Record.Exception(() => cluster.Finish(cluster.Elect().Node.ProposeAsync(RaftCommand.Create(kind, request.ToByteArray()))));

    private void RequireOneCleanTimeline(TestCluster cluster)
    {
        long last = cluster.WriteAndWait("ordinary value");
        string content = string.Concat(_archive.Objects().Where(static path => path.EndsWith(".gz", StringComparison.Ordinal)).Select(Unzip));

        Assert.Contains("ordinary value", content, StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, content, StringComparison.Ordinal);
        Assert.Equal(last, Assert.Single(_archive.Reader().List()).LastRevision);
        Assert.Empty(_archive.Verify());
    }

    private string Unzip(string path)
    {
        using var reader = new StreamReader(new GZipStream(new MemoryStream(_archive.Disk.ReadAll(path)), CompressionMode.Decompress), Encoding.Latin1);
        return reader.ReadToEnd();
    }
}
