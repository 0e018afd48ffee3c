namespace Etcd.Configuration.Tests.Rollouts.Harms;

[Trait("Category", "CI")]
public sealed class BasicHarmTests(ConfigurationServerFixture etcd) : HarmSuite(etcd)
{
    public static TheoryData<string> Names => [.. BasicHarms.All.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public Task A_harmful_change_is_rolled_back(string harm) => GoesBackAsync(BasicHarms.All[harm]());
}
