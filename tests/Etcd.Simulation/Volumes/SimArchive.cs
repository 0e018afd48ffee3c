using Etcd.Server.Archive;

namespace Etcd.Simulation.Volumes;

/// <summary>One process's access to the cluster's object store. An isolated machine cannot reach it.</summary>
internal sealed class SimArchive(VolumeCluster cluster, HostProcess process) : IArchiveTarget
{
    private readonly string _root = process.Dependencies.Options.Archive.Name + "/";

    private Dictionary<string, byte[]> Objects =>
        process.Host.IsIsolated || process.Host.Disk.HasCrashed || !cluster.ReachesArchive
            ? throw new IOException("the archive does not respond")
            : cluster.Archive;

    public IReadOnlyList<string> List(string folder)
    {
        string prefix = _root + folder;
        return
        [
            .. Objects.Keys.Where(name => name.StartsWith(prefix, StringComparison.Ordinal) && cluster.Mutation.Lists(process, name))
                .Select(name => name[prefix.Length..(name.IndexOf('/', prefix.Length) is >= 0 and var slash ? slash + 1 : name.Length)])
                .Distinct()
                .Order(StringComparer.Ordinal),
        ];
    }

    public byte[]? Read(string name) => Objects.GetValueOrDefault(_root + name);

    public void Write(string name, ReadOnlyMemory<byte> content)
    {
        Objects[_root + name] = content.ToArray();
        process.Host.Say($"archives {name}");
        cluster.Mutation.OnArchived(process, _root + name);
        cluster.OnArchived?.Invoke(_root + name);
    }

    public void Delete(string name) => Objects.Remove(_root + name);

    public void Dispose()
    {
    }
}
