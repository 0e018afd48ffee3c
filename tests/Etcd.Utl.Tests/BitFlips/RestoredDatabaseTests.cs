using Etcd.Server.Bolt;

namespace Etcd.Utl.Tests.BitFlips;

/// <summary>Goal: no command makes a corrupt restored database look sound, or condemns one that etcd has changed.</summary>
public sealed class RestoredDatabaseTests
{
    [Fact]
    [Trait("Category", "CI")]
    public async Task A_corrupt_database_is_not_rewritten_and_its_export_warns()
    {
        using var folder = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        (string snapshot, string restored) = (folder.Beside("saved.db"), folder.Beside("restored"));
        await Utl.SucceedAsync("snapshot", "save", snapshot, "--data-dir", folder.DataDir, "--uncommitted=include");
        await Utl.SucceedAsync("snapshot", "restore", snapshot, "--data-dir", restored);
        string database = Path.Combine(restored, "member", "snap", "db");
        byte[] bytes = await File.ReadAllBytesAsync(database, TestContext.Current.CancellationToken);

        // The end of the last page is padding, which only the hash covers.
        bytes[^33] ^= 1;
        await File.WriteAllBytesAsync(database, bytes, TestContext.Current.CancellationToken);

        string[][] commands = [["defrag"], ["migrate", "--target-version=3.5"], ["snapshot", "save", folder.Beside("rescued.db"), "--skip-damaged"]];
        foreach (string[] command in commands)
            Assert.Contains("SHA-256", (await Utl.RunAsync([.. command, "--data-dir", restored])).Output, StringComparison.Ordinal);

        Assert.Equal(bytes, await File.ReadAllBytesAsync(database, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task The_hash_is_ignored_once_etcd_has_written_to_the_database()
    {
        using var folder = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        (string snapshot, string restored) = (folder.Beside("saved.db"), folder.Beside("restored"));
        await Utl.SucceedAsync("snapshot", "save", snapshot, "--data-dir", folder.DataDir, "--uncommitted=include");
        await Utl.SucceedAsync("snapshot", "restore", snapshot, "--data-dir", restored);
        string database = Path.Combine(restored, "member", "snap", "db");
        byte[] bytes = await File.ReadAllBytesAsync(database, TestContext.Current.CancellationToken);

        // As bbolt does, commit a transaction in the second meta page, and leave the rest of the file alone.
        Assert.Null(BoltFormat.ReadMeta(bytes.AsSpan(BoltFormat.PageHeaderBytes), out BoltMeta meta));
        BoltFormat.WriteMeta(bytes.AsSpan(BoltFormat.PageBytes + BoltFormat.PageHeaderBytes), meta with { Transaction = meta.Transaction + 1 });
        await File.WriteAllBytesAsync(database, bytes, TestContext.Current.CancellationToken);

        await Utl.SucceedAsync("verify", "--data-dir", restored);
    }
}
