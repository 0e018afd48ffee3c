using Etcd.Server.Archive;
using Etcd.TestKit.Members;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: diagnose warns of a cluster's origin for a day, and its advice works. Method: members in process, with a given origin.</summary>
public sealed class OriginFindingTests
{
    [Fact]
    public async Task An_automatic_restore_or_a_conflict_in_the_archive_is_a_finding_for_a_day()
    {
        await using InProcessMember member = await InProcessMember.StartAsync();
        await using var cluster = new DiagnosedCluster(0) { Endpoints = [member.Url] };

        SetOrigin(member, "auto_restore", hoursAgo: 23);
        await cluster.UntilAsync("auto-restored");

        SetOrigin(member, "archive_conflict", hoursAgo: 23);
        await cluster.UntilAsync("archive-conflict");

        SetOrigin(member, "auto_restore", hoursAgo: 25);
        await cluster.UntilHealthyAsync();
    }

    [Fact]
    public async Task An_empty_cluster_gets_the_keys_of_the_old_one_in_its_archive()
    {
        await using var cluster = new DiagnosedCluster(0);
        string archive = cluster.Folder.File("archive");
        await using (await StartAsync("old"))
            await cluster.RunAsync("put", "k", "kept");

        await using InProcessMember member = await StartAsync("new");
        SetOrigin(member, "empty_beside_archive", hoursAgo: 0);

        string[][] commands = [.. (await cluster.UntilAsync("empty-beside-archive")).Commands("empty-beside-archive").Select(static c => c.Split(' ')[1..])];
        string table = await UtlProgram.RunAsync(commands[0].Select(word => word == "ARCHIVE" ? archive : word));
        string[] old = table.Split('\n')[3].Split('│', StringSplitOptions.TrimEntries);
        await cluster.RunAsync([.. commands[1].Select(word => word switch { "ARCHIVE" => archive, "TIMELINE" => old[1], "REVISION" => old[5], _ => word })]);

        Assert.Equal("kept", (await cluster.RunAsync("get", "k", "--print-value-only")).Trim());

        async Task<InProcessMember> StartAsync(string token)
        {
            InProcessMember started = await InProcessMember.StartAsync(
                configure: options => options with { Archive = new ArchiveLocation(archive, ""), InitialClusterToken = token });
            cluster.Endpoints = [started.Url];
            await cluster.UntilHealthyAsync();
            return started;
        }
    }

    private static void SetOrigin(InProcessMember member, string kind, int hoursAgo) =>
        member.Member.Api.Metrics.Origin = () => (kind, DateTimeOffset.UtcNow.AddHours(-hoursAgo).ToUnixTimeSeconds());
}
