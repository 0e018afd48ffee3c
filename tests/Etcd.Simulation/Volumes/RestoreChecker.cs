using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;
using Etcd.Server;
using Etcd.Simulation.Checkers;

namespace Etcd.Simulation.Volumes;

/// <summary>
/// Checks that a recovery lacks no archived write, unless an operator has chosen that. It finds the writes by their keys in the archive's
/// bytes, and reads none of the archive's tags.
/// </summary>
internal sealed partial class RestoreChecker
{
    private readonly HashSet<string> _givenUp = [];

    [GeneratedRegex("<[a-z]+[0-9]+>")]
    private static partial Regex Key { get; }

    /// <summary>The keys in the logs of the timelines that have a full state.</summary>
    public static HashSet<string> ArchivedKeys(VolumeCluster cluster)
    {
        string root = cluster.Flags.Archive.Name + "/";
        HashSet<string> restorable = [.. cluster.Archive.Keys.Where(static name => name.Contains("/state/", StringComparison.Ordinal) && name.EndsWith(".json", StringComparison.Ordinal))
            .Select(static name => name[..name.IndexOf("/state/", StringComparison.Ordinal)])];
        return
        [
            .. from item in cluster.Archive
               where root.Length > 1 && item.Key.StartsWith(root, StringComparison.Ordinal) && item.Key.Split("/log/") is [var timeline, _] && restorable.Contains(timeline)
               from Match key in Key.Matches(Unpack(item.Value))
               select key.Value,
        ];
    }

    /// <summary>The operator has chosen a source or a history, and so has given up what it lacks.</summary>
    /// <param name="archived">The keys that the archive had.</param>
    /// <param name="chosen">A member with the chosen data; null if none serves.</param>
    public void OnChoice(IEnumerable<string> archived, ServerMember? chosen) => _givenUp.UnionWith(archived.Where(key => chosen is null || !Deployment.Has(chosen, key)));

    /// <summary>A recovery has found its source by itself.</summary>
    public void OnRecovery(VolumeCluster cluster, IEnumerable<string> archived, ServerMember recovered)
    {
        cluster.Count(VolumePath.RecoveredUnasked);
        if (archived.Except(_givenUp).Where(key => !Deployment.Has(recovered, key)).Order(StringComparer.Ordinal).FirstOrDefault() is { } lost)
            cluster.FailRun(new SimulationFailure("restore", $"a recovery lacks the archived write {lost}, and nobody was asked"));
    }

    private static string Unpack(byte[] chunk)
    {
        using var reader = new StreamReader(new GZipStream(new MemoryStream(chunk), CompressionMode.Decompress), Encoding.Latin1, detectEncodingFromByteOrderMarks: false);
        return reader.ReadToEnd();
    }
}
