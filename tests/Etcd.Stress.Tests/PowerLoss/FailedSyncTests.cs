using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>
/// Goal: a member that restarts after a failed fsync does not build on the pages that Linux has cached but never written. Method: ext4 on a
/// thinly provisioned disk, whose pool is full for a moment.
/// </summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
[Needs("sh", "unshare", "nsenter", "mount", "umount", "mkfs.ext4", "filefrag")]
public sealed class FailedSyncTests
{
    private const string Format = """
        mount -o remount,size=600m "$(dirname "$0")"
        truncate -s 512m "$0.img" && mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 "$0.img" && fallocate -l 512m "$0.img"
        mkdir "$0" && mount -o loop "$0.img" "$0"
        """;

    // Only the WAL's unused blocks lose their backing, so the journal stays writable. An extent is "NUMBER: FIRST.. LAST: START.. END: LENGTH:".
    private const string FillPool = """
        sync -f "$0"
        filefrag -e "$(find "$0" -name '*.wal')" | tr ':.' '  ' | awk '$1 ~ /^[0-9]+$/ { used = $2 == 0; print $4 + used, $6 - used }' |
          while read -r start length; do
            [ "$length" = 0 ] || fallocate --punch-hole -o $((start * 4096)) -l $((length * 4096)) "$0.img"
          done
        ! cat /dev/zero >"$0.filler"
        """;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_write_after_the_restart_survives_the_loss_of_the_page_cache()
    {
        await using var deployment = new Deployment();
        string volume = deployment.Volume(0);
        await using MountNamespace mounts = await MountNamespace.CreateAsync(Path.GetDirectoryName(volume)!);
        (deployment.Launcher, deployment.Flags) = (mounts.Launcher, [deployment.ListOf(1), "--unsafe-no-fsync=false"]);
        await using EtcdClient client = deployment.Connect(0);
        await RunAsync(Format);
        await deployment.StartAsync(0);
        await client.Kv.PutAsync("before", "1", null, Cancel);

        await RunAsync(FillPool);
        await Assert.ThrowsAnyAsync<EtcdException>(async () => await client.Kv.PutAsync("failed", new string('x', 100_000), null, Cancel));
        Assert.Contains("fdatasync", (await deployment[0].WaitForExitAsync(Cancel)).ToString(), StringComparison.Ordinal);
        await deployment.KillAsync(0);
        await RunAsync("""rm "$0.filler" """);
        await deployment.StartAsync(0);
        await client.Kv.PutAsync("after", "2", null, Cancel);

        await deployment.KillAsync(0);
        await RunAsync("""umount "$0" && mount -o loop "$0.img" "$0" """);
        await deployment.StartAsync(0);

        Assert.Equal("1", (await client.Kv.GetAsync("before", null, Cancel))?.Value.ToString());
        Assert.Equal("2", (await client.Kv.GetAsync("after", null, Cancel))?.Value.ToString());
        await deployment.KillAsync(0);

        Task RunAsync(string script) => mounts.RunAsync("sh", "-ec", script, volume);
    }
}
