using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Work;

/// <summary><c>partition list [GROUP]</c>.</summary>
internal sealed class PartitionListCommand() : WorkCommand("list [group]", "Shows the owners of partitions, and those that are unowned or failing", needsName: false)
{
    private static readonly string[] Columns = ["Group", "Partition", "Owner", "Fence", "Problem"];

    protected override async Task RunAsync(Invocation call, ServerConnection server, string? name, CancellationToken cancellation)
    {
        IReadOnlyList<EtcdPartitionGroupStatus> groups = name is null
            ? await server.Client.ListPartitionGroupsAsync(cancellation)
            : [await server.Client.GetPartitionGroupAsync(name, cancellation)
                ?? throw new CommandFailedException(ExitCodes.Error, $"no instance runs the partitions {name}")];
        server.Print(new CommandOutput
        {
            Simple = output => Write(output, groups),
            Table = () => new TextTable(Columns, groups.SelectMany(static group => group.Partitions, CellsOf)),
            Json = json => json.Object(null, () => json.List("groups", groups, Write, always: true)),
        });
        // The table has no row for the group.
        foreach (EtcdPartitionGroupStatus group in groups.Where(group => group.Clash is not null && server.Style.Format == "table"))
            call.Terminal.Error.WriteLine($"Warning: {KeyText.Of(group.Name)}: {KeyText.Of(group.Clash!)}");
    }

    private static string[] CellsOf(EtcdPartitionGroupStatus group, EtcdPartitionStatus partition) =>
        [
            KeyText.Of(group.Name), KeyText.Of(partition.Name), KeyText.Of(partition.Owner ?? "unowned"),
            partition.Owner is null ? "" : GoText.Number(partition.FencingRevision), KeyText.Of(partition.Problem ?? ""),
        ];

    private static void Write(ByteOutput output, IReadOnlyList<EtcdPartitionGroupStatus> groups)
    {
        if (groups is [])
            output.WriteLine("found no partitions");
        foreach (EtcdPartitionGroupStatus group in groups)
        {
            ILookup<string?, string> owned = group.Partitions.ToLookup(static partition => partition.Owner, static partition => KeyText.Of(partition.Name));
            output.WriteLine($"{KeyText.Of(group.Name)}: {GoText.Number(group.Partitions.Count - owned[null].Count())} of {GoText.Number(group.Partitions.Count)} partitions owned");
            // An instance that is shutting down is no longer a member, but may still own partitions.
            foreach (string? owner in group.Instances.Union(owned.Select(static partitions => partitions.Key)))
                output.WriteLine($"  {KeyText.Of(owner ?? "unowned")} ({GoText.Number(owned[owner].Count())}): {string.Join(' ', owned[owner])}".TrimEnd());
            foreach (EtcdPartitionStatus partition in group.Partitions.Where(static partition => partition.Problem is not null))
                output.WriteLine($"  partition {KeyText.Of(partition.Name)}: {KeyText.Of(partition.Problem!)}");
            if (group.Clash is { } clash)
                output.WriteLine($"  clash: {KeyText.Of(clash)}");
        }
    }

    private static void Write(GoJson json, EtcdPartitionGroupStatus group)
    {
        json.Text("name", group.Name);
        json.Texts("instances", group.Instances);
        json.Text("clash", group.Clash ?? "");
        json.List("partitions", group.Partitions, static (json, partition) =>
        {
            json.Text("name", partition.Name);
            json.Text("owner", partition.Owner ?? "");
            json.Number("fencing_revision", partition.FencingRevision);
            json.Text("problem", partition.Problem ?? "");
        });
    }
}
