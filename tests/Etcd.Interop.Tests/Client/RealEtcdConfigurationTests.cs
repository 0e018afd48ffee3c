using Etcd.Configuration.Tests.Suites;
using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Client;

/// <summary>Goal: the configuration provider does with the real etcd what it does with this project's server.</summary>
[Needs("etcd")]
public sealed class RealReloadTests(RealMember etcd) : ReloadSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealFaultTests(RealMember etcd) : FaultSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealSettingsStoreTests(RealMember etcd) : SettingsStoreSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealRolloutTests(RealMember etcd) : RolloutSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}

[Needs("etcd")]
public sealed class RealSealedTests(RealMember etcd) : SealedSuite, IClassFixture<RealMember>
{
    protected override string Url => etcd.Address;
}
