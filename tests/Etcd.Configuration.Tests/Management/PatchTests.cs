using System.Text;
using Etcd.Configuration.Tests.Suites;

namespace Etcd.Configuration.Tests.Management;

/// <summary>Goal: a file that names only a part of a section deletes nothing else, alone or merged with others.</summary>
public sealed class PatchTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    protected override string Url => etcd.Url;

    [Theory]
    [InlineData("Limits/0 Limits/404 Limits/Default", "Limits__0=5")]
    [InlineData("Limits/0 Limits/404", "Limits__0=5")]
    [InlineData("WriteTo/0/Name WriteTo/0/Args/path WriteTo/1/Name", "WriteTo__0__Args__path=log")]
    [InlineData("FeatureManagement/Beta/EnabledFor/0/Name FeatureManagement/Beta/EnabledFor/1/Name", "FeatureManagement__Beta__EnabledFor__1__Name=AlwaysOn")]
    [InlineData("FeatureManagement/Beta/EnabledFor/0/Name", "FeatureManagement__Beta__RequirementType=All")]
    public async Task A_patch_deletes_nothing(string stored, string patch)
    {
        await PutTogetherAsync([.. stored.Split(' ').Select(static key => (key, "x"))]);
        var store = new EtcdSettingsStore(Client, Prefix);

        foreach (IReadOnlyDictionary<string, string?> file in new[] { Parse(patch), EtcdSettingsFile.Merge([Parse("""{"Other":[1]}"""), Parse(patch)]) })
            Assert.DoesNotContain((await store.PlanImportAsync(file, cancellationToken: Token)).Changes, static change => change.NewValue is null);
    }

    [Fact]
    public async Task A_list_with_a_gap_is_still_replaced_whole()
    {
        await PutTogetherAsync(("Origins/0", "a"), ("Origins/2", "old"));

        EtcdSettingsPlan plan = await new EtcdSettingsStore(Client, Prefix).PlanImportAsync(Parse("Origins__0=a"), cancellationToken: Token);

        Assert.Equal([(Prefix + "Origins", "(whole list)"), (Prefix + "Origins/2", null)], plan.Changes.Select(static change => (change.Key, change.NewValue)));
    }

    private static IReadOnlyDictionary<string, string?> Parse(string text) =>
        EtcdSettingsFile.Parse(Encoding.UTF8.GetBytes(text), text[0] == '{' ? EtcdSettingsFormat.Json : EtcdSettingsFormat.Env);
}
