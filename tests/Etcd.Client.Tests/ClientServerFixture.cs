using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Members;

namespace Etcd.Client.Tests;

/// <summary>A member of this project for a class of tests.</summary>
public sealed class ClientServerFixture : IAsyncLifetime
{
    private InProcessMember? _member;

    public string Url => _member!.Url;

    public async ValueTask InitializeAsync() => _member = await InProcessMember.StartAsync();

    public ValueTask DisposeAsync() => _member!.DisposeAsync();
}

public sealed class KvTests(ClientServerFixture member) : KvSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class WatchTests(ClientServerFixture member) : WatchSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class LeaseTests(ClientServerFixture member) : LeaseSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class LockTests(ClientServerFixture member) : LockSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class KeyLossTests(ClientServerFixture member) : KeyLossSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class NamedLockTests(ClientServerFixture member) : NamedLockSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class DistributedLockTests(ClientServerFixture member) : DistributedLockSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class ElectionTests(ClientServerFixture member) : ElectionSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class HostedElectionTests(ClientServerFixture member) : HostedElectionSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class RecipeTests(ClientServerFixture member) : RecipeSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class StmTests(ClientServerFixture member) : StmSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class CacheAndMirrorTests(ClientServerFixture member) : CacheAndMirrorSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class MaintenanceTests(ClientServerFixture member) : MaintenanceSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class CacheWatchTests(ClientServerFixture member) : CacheWatchSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class NamingTests(ClientServerFixture member) : NamingSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class OptimisticTests(ClientServerFixture member) : OptimisticSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class RollbackTests(ClientServerFixture member) : RollbackSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class HandoffTests(ClientServerFixture member) : HandoffSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class LockInspectionTests(ClientServerFixture member) : LockInspectionSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class PartitionTests(ClientServerFixture member) : PartitionSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}

public sealed class ScheduleTests(ClientServerFixture member) : ScheduleSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;
}
