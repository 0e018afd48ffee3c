namespace Etcd.Configuration.Tests.Rollouts.Harms;

[Trait("Category", "CI")]
public sealed class FieldHarmTests(OurEtcd etcd) : HarmSuite(etcd)
{
    public static TheoryData<string> Names => [.. FieldHarms.All.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public Task The_change_goes_back(string harm) => GoesBackAsync(FieldHarms.All[harm]());
}
