using Etcd.TestKit.Processes;

namespace Etcd.Documentation.Tests;

/// <summary>
/// Goal: a reader who follows docs/tutorial.md and docs/production.md sees what they show. Method: <see cref="TutorialReader"/> packs the
/// packages and follows the pages, until they need Kubernetes. deploy/tests/publish installs such an application.
/// That takes minutes: <c>dotnet test tests/Etcd.Documentation.Tests -p:RunSettingsFilePath= --filter TutorialTests</c>.
/// </summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
[Needs("setsid", "sh", "curl", "openssl")]
public sealed class TutorialTests
{
    [Fact]
    public async Task Tutorial_leads_from_an_empty_directory_to_a_deployable_service()
    {
        const string Report = "Visits so far";
        await using var reader = new TutorialReader();
        await reader.PackAsync();

        await reader.FollowAsync(until: "stop the leader");

        // A block cannot show that something is not printed. Wait for the leader's next report, so that the other has had time for its first.
        int reports = reader[2].Count(Report);
        await reader[2].WaitUntilAsync("another report", () => reader[2].Count(Report) > reports);
        Assert.Equal(0, reader[3].Count(Report));

        await reader.FollowAsync(until: "install the cluster");
        Assert.Equal(0, reader.RunningCommands);
    }
}
