using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Restorepb;
using Etcd.Server.Io.Os;
using Etcd.Server.Wal;
using Etcd.TestKit;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Utl.Tests.BitFlips;

/// <summary>How the data directory of a site's first member came about.</summary>
public enum Origin
{
    /// <summary>A lone member with several WAL files, checkpoints, a token issuer that is now down, and self-signed certificates.</summary>
    Lone,

    /// <summary>A lone member that crashed after a live restore, so that its log needs the prepared state.</summary>
    LiveRestore,

    /// <summary><c>snapshot restore</c>, before the first start.</summary>
    Restored,

    /// <summary>One of three members.</summary>
    OneOfThree,

    /// <summary>One of three, which crashed before it had installed a received snapshot.</summary>
    ReceivedSnapshot,

    /// <summary>The last of three, at which the cluster is then recovered.</summary>
    Survivor,

    /// <summary>The last of three, which crashed as soon as its recovery was committed.</summary>
    Recovered,
}

/// <summary>A stopped site that can be put back again and again.</summary>
internal sealed class StoppedSiteImage(Origin origin, FakeIssuer issuer) : IAsyncDisposable
{
    /// <summary>Every value has it.</summary>
    public const string Marker = "the-value";

    private readonly List<DiskImage> _images = [];

    public Site Site { get; } = origin switch
    {
        Origin.Lone => new(1, "--auto-tls", "--initial-root-password=secret", $"--auth-issuers={issuer.ListFile}"),
        Origin.LiveRestore or Origin.Restored => new(1),
        _ => new(3),
    };

    public Origin Origin => origin;

    public SiteMember Subject => Site.Members[0];

    /// <summary>The members that start again.</summary>
    public IReadOnlyList<SiteMember> Members => origin is Origin.Survivor or Origin.Recovered ? [Subject] : Site.Members;

    public DiskImage Image => _images[^1];

    /// <summary>Root's credentials, which only the issuer's keys can check.</summary>
    public Grpc.Core.Metadata Headers { get; } = origin == Origin.Lone ? new() { { "token", issuer.Token("root", seconds: 86_400) } } : [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static async Task<StoppedSiteImage> BuildAsync(Origin origin)
    {
        var stoppedSiteImage = new StoppedSiteImage(origin, await FakeIssuer.StartAsync());
        try
        {
            await stoppedSiteImage.BuildAsync();
            return stoppedSiteImage;
        }
        catch
        {
            await stoppedSiteImage.DisposeAsync();
            throw;
        }
    }

    public void Reset() => _images.ForEach(static image => image.Restore());

    public async Task UntilArchivedAsync(long revision) => await UntilAsync(
        async () => (await Utl.RunAsync("archive", "list", Site.Archive, "-w", "json")).Stdout.Contains(
            $"\"lastRevision\":{revision},", StringComparison.Ordinal),
        $"revision {revision} in the archive",
        () => string.Join('\n', Site.Members.SelectMany(static m => m.Lines)));

    public async ValueTask DisposeAsync()
    {
        await Site.DisposeAsync();
        await issuer.DisposeAsync();
    }

    private async Task BuildAsync()
    {
        await Site.StartAsync();
        if (origin == Origin.Lone)
            await issuer.UntilKnownAsync(Subject.Member!);

        await new Lease.LeaseClient(Subject.Channel).LeaseGrantAsync(new() { ID = 7, TTL = 86_400 }, Headers, cancellationToken: Cancel);
        await WriteAsync(Subject, "first");
        await UntilAsync(() =>
            Site.Members.All(static m => m.Member!.ArchiveWriter!.Lineage is not null));
        DiskImage? crashed = await ContinueAsync();
        await Site.StopAsync();
        issuer.Fault = FakeIssuer.Down;
        _images.Add(new DiskImage(Site.Root));
        _images.Add(crashed ?? new DiskImage(Subject.DataDir));
    }

    /// <returns>The subject's directory at the time of its crash; null if it stops cleanly.</returns>
    private async Task<DiskImage?> ContinueAsync()
    {
        switch (origin)
        {
            case Origin.Lone:
                for (int i = 0; i < 2; i++)
                {
                    await Site.StopAsync();
                    BeginWalFile();
                    await Site.StartAsync();
                    await WriteAsync(Subject, $"later{i}");
                }

                return null;
            case Origin.LiveRestore:
                return await CrashAtAsync("restored a snapshot", RestoreLiveAsync, keepsArchive: false);
            case Origin.Restored:
                await RestoreOfflineAsync();
                return null;
            case Origin.ReceivedSnapshot:
                await Subject.StopAsync();
                await UntilAsync(() => Site.Members.Skip(1).Any(static m => m.Member!.Leader == m.Member.MemberId));
                await WriteAsync(Site.Members[1], "missed");
                return await CrashAtAsync("applying snapshot", () => Task.Run(Subject.Launch), keepsArchive: true);
            case Origin.Recovered:
                await Site.StopAsync();
                Subject.Launch();
                await UntilAsync(() => Subject.Member is not null);
                return await CrashAtAsync("recovered the cluster", Site.RecoverAsync, keepsArchive: false);
            default:
                return null;
        }
    }

    private async Task<DiskImage> CrashAtAsync(string line, Func<Task> cause, bool keepsArchive)
    {
        var crashed = new TaskCompletionSource<(DiskImage Archive, DiskImage Data)>(TaskCreationOptions.RunContinuationsAsynchronously);
        Subject.Logging = logged =>
        {
            if (logged.StartsWith(line, StringComparison.Ordinal))
                crashed.TrySetResult((new(Site.Archive), new(Subject.DataDir)));
        };
        await cause();
        (DiskImage archive, DiskImage data) = await crashed.Task.WaitAsync(Patience, Cancel);
        Subject.Logging = null;
        await Site.StopAsync();
        // What only this member wrote after its crash must not be in the archive either.
        if (!keepsArchive)
            archive.Restore();

        return data;
    }

    private async Task WriteAsync(SiteMember member, string prefix)
    {
        long revision = 0;
        for (int i = 0; i < 30; i++)
        {
            var put = new PutRequest
            {
                Key = ByteString.CopyFromUtf8($"{prefix}/{i % 20}"),
                Value = ByteString.CopyFromUtf8($"{Marker} {i}".PadRight(100, '.')),
                Lease = i % 7 == 0 ? 7 : 0,
            };
            revision = (await member.Kv.PutAsync(put, Headers, cancellationToken: Cancel)).Header.Revision;
        }

        await UntilArchivedAsync(revision);
    }

    /// <summary>Spares writing 64 MB.</summary>
    private void BeginWalFile()
    {
        string directory = Subject.Options.EffectiveWalDir;
        using WriteAheadLog log =
            WriteAheadLog.OpenForAppend(OsFileSystem.Instance, directory, WalSnapshotMark.Beginning, new() { SegmentBytes = 1024 }).Log;
        Assert.True(log.Sync().NewSegment);
    }

    private async Task<string> SaveSnapshotAsync()
    {
        string file = Site.Beside("saved.db");
        await Utl.SucceedAsync("archive", "restore", Site.Archive, "--snapshot", file, "--bump-revision=0");
        return file;
    }

    private async Task RestoreLiveAsync()
    {
        byte[] snapshot = await File.ReadAllBytesAsync(await SaveSnapshotAsync(), Cancel);
        await WriteAsync(Subject, "undone");
        var client = new Restore.RestoreClient(Subject.Channel);
        using AsyncClientStreamingCall<PrepareRequest, PrepareResponse> call = client.Prepare(cancellationToken: Cancel);
        await call.RequestStream.WriteAsync(new() { Blob = ByteString.CopyFrom(snapshot) }, Cancel);
        await call.RequestStream.CompleteAsync();
        await client.SwitchAsync(new() { Id = (await call).Id }, cancellationToken: Cancel);
    }

    private async Task RestoreOfflineAsync()
    {
        string file = await SaveSnapshotAsync();
        await Site.StopAsync();
        Directory.Delete(Subject.DataDir, recursive: true);
        await Utl.SucceedAsync(
            "snapshot", "restore", file, $"--data-dir={Subject.DataDir}", "--name=m0", $"--initial-cluster={Subject.Options.InitialCluster}",
            $"--initial-advertise-peer-urls={Subject.Options.InitialAdvertisePeerUrls[0].Text}");
    }
}
