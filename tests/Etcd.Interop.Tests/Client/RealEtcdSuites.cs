using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Client;

/// <summary>Goal: the client does with the real etcd what it does with this project's server.</summary>
[Needs("etcd")]
public sealed class RealKvTests(RealMember etcd) : KvSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealWatchTests(RealMember etcd) : WatchSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealLeaseTests(RealMember etcd) : LeaseSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealKeyLossTests(RealMember etcd) : KeyLossSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealLockTests(RealMember etcd) : LockSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealNamedLockTests(RealMember etcd) : NamedLockSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealHandoffTests(RealMember etcd) : HandoffSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealLockInspectionTests(RealMember etcd) : LockInspectionSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealDistributedLockTests(RealMember etcd) : DistributedLockSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealElectionTests(RealMember etcd) : ElectionSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealHostedElectionTests(RealMember etcd) : HostedElectionSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealRecipeTests(RealMember etcd) : RecipeSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealStmTests(RealMember etcd) : StmSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealCopyTests(RealMember etcd) : CacheAndMirrorSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealMaintenanceTests(RealMember etcd) : MaintenanceSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;

    [Fact]
    public async Task A_restore_into_the_running_cluster_is_refused_with_advice()
    {
        await using EtcdSnapshotStream snapshot = await Client.Maintenance.SnapshotAsync(cancellationToken: Token);
        EtcdException e = await Assert.ThrowsAsync<EtcdException>(async () => await Client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token));
        Assert.EndsWith("cannot restore into the running cluster. Restore the snapshot into new data directories instead.", e.Message, StringComparison.Ordinal);
    }
}

[Needs("etcd")]
public sealed class RealRollbackTests(RealMember etcd) : RollbackSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;

    [Fact]
    public async Task Times_are_refused_with_advice()
    {
        EtcdException e = await Assert.ThrowsAsync<EtcdException>(
            async () => await NewClient().RollbackAsync(EtcdRange.Prefix(Prefix), EtcdPointInTime.Ago(TimeSpan.FromMinutes(1)), cancellationToken: Token));
        Assert.Equal("This server does not know when revisions were written. Give a revision instead of a time.", e.Message);
    }
}

[Needs("etcd")]
public sealed class RealPartitionTests(RealMember etcd) : PartitionSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealScheduleTests(RealMember etcd) : ScheduleSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}
