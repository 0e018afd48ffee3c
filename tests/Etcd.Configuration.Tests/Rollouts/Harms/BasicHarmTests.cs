namespace Etcd.Configuration.Tests.Rollouts.Harms;

[Trait("Category", "CI")]
public sealed class BasicHarmTests(OurEtcd etcd) : HarmSuite(etcd)
{
    public static TheoryData<string> Names => [.. BasicHarms.All.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public Task The_change_goes_back(string harm) => GoesBackAsync(BasicHarms.All[harm]());
}
