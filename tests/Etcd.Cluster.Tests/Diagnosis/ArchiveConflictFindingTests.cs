using Etcd.Server.Archive;
using Etcd.TestKit.Members;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: diagnose reports another history in the archive, and its advice ends that. Method: two members in process, with one archive.</summary>
public sealed class ArchiveConflictFindingTests
{
    [Fact]
    public async Task Another_history_in_the_archive_is_a_finding_until_the_operator_keeps_one()
    {
        await using var cluster = new DiagnosedCluster(0);
        string archive = cluster.Folder.File("archive");
        await using InProcessMember member = await StartAsync();
        cluster.Endpoints = [member.Url];
        await UntilAsync(() => member.Member.ArchiveWriter!.Lineage is not null && Directory.GetFiles(archive, Branches.Marker, SearchOption.AllDirectories).Length > 0);
        await using (InProcessMember copy = await StartAsync())
            await UntilAsync(() => copy.Member.ArchiveWriter!.Lineage is not null);

        string[][] commands = [.. (await cluster.UntilAsync("archive-conflict")).Commands("archive-conflict").Select(static c => c.Split(' ')[1..])];
        string table = await UtlProgram.RunAsync(commands[0].Select(word => word == "ARCHIVE" ? archive : word));
        string own = table.Split('\n')[3].Split('│', StringSplitOptions.TrimEntries)[1];
        await UtlProgram.RunAsync(commands[1].Select(word => word switch { "ARCHIVE" => archive, "TIMELINE" => own, _ => word }));

        await cluster.UntilHealthyAsync();

        Task<InProcessMember> StartAsync() => InProcessMember.StartAsync(configure: options => options with
        {
            Archive = new ArchiveLocation(archive, ""),
            ArchivePace = options.ArchivePace with { AuditInterval = TimeSpan.FromSeconds(1) },
            StartEmpty = true,
        });
    }
}
