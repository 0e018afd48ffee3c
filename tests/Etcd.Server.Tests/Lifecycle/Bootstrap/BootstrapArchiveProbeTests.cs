using Etcd.Server.Archive;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io.Os;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Primitives;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Lifecycle.Bootstrap;

/// <summary>Goal: no restore starts beside a running cluster. Method: an archive of empty objects, since only their names are compared.</summary>
public sealed class BootstrapArchiveProbeTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_fork_delays_a_restore_while_it_writes_its_first_copy(bool isIdle)
    {
        using var folder = new TempFolder();
        var clock = new FakeTimeProvider();
        var options = new ServerOptions
        {
            Name = "a",
            InitialAdvertisePeerUrls = [EtcdUrl.Parse("https://a:2380")],
            InitialCluster = "a=https://a:2380",
            Archive = new ArchiveLocation(folder.Path, ""),
        };
        var survey = new BootstrapArchiveProbe(new LifecycleDependencies(options, OsFileSystem.Instance, Calls: null!, Reports: null!, clock, NullLogger.Instance));
        using var target = new DirectoryArchiveTarget(OsFileSystem.Instance, folder.Path, "test");
        var planned = ClusterBootstrap.New(options);
        var old = new TimelineName(clock.GetUtcNow(), planned.Self.ClusterId, planned.Self.Id);
        TimelineName fork = old with { Began = old.Began.AddSeconds(1) };
        var state = new FullStateName(new LogIndex(1), 1, 1, old.Member);
        Timeline.Begin(target, old);
        target.Write(FullStateManifest.NameOf(old, state), default);
        Timeline.Begin(target, fork);
        target.Write(FullStateManifest.PartName(fork, state, 0), default);
        await LookAsync();

        target.Write(isIdle ? FullStateManifest.PartName(fork, state, 1) : fork.Log + new LogChunkName(state.Index, new LogIndex(2), 2, 1), default);
        ArchiveProbeResult written = await LookAsync();
        Assert.Equal(ArchiveContentKind.Written, written.Content);
        Assert.Null(written.Restorable);

        // An abandoned copy must not block the restore.
        Assert.NotNull((await LookAsync()).Restorable);

        async Task<ArchiveProbeResult> LookAsync()
        {
            clock.Advance(ClusterArchive.QuietTime(options));
            ArchiveProbeResult before = survey.Last;
            ArchiveProbeResult found = before;
            await UntilAsync(() => !ReferenceEquals(before, found = survey.Poll(TestContext.Current.CancellationToken)), "a new finding");
            return found;
        }
    }
}
