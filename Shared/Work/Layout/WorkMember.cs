namespace Etcd.Client;

/// <summary>The fields that every member key of an election, a schedule or a partition group has about its instance.</summary>
internal record WorkMember
{
    /// <summary>The version of the stored formats. Release 0.4.0 reports a member without it as one that ignores pauses.</summary>
    public int Version { get; } = 1;

    public string? Service { get; init; }

    /// <summary>Whether the service shares the name on purpose.</summary>
    public bool IsShared { get; init; }

    /// <summary>
    /// The prefix of an election's member keys. It lies outside the election's own prefix, where every key counts as a candidate.
    /// </summary>
    public static string OfElection(string name) => $"{name}@hosted/members/";

    public static bool IsKey(EtcdKeyValue key) => !key.Lease.IsNone && key.Key.Span.IndexOf("/members/"u8) >= 0;

    /// <summary>Describes the use of one name by several services; null if there is one service, or all declare the sharing.</summary>
    /// <param name="keys">Keys of one name. Only its member keys count.</param>
    /// <param name="self">An instance that may not have joined yet.</param>
    public static string? FindClash(IEnumerable<EtcdKeyValue> keys, WorkMember? self = null)
    {
        WorkMember[] members = [.. keys
            .Where(IsKey)
            .Select(static key => WorkJson.Read(key, WorkJson.Default.WorkMember))
            .Append(self).OfType<WorkMember>().Where(static member => member.Service is not null)];
        string[] services = [.. members.Select(static member => member.Service!).Distinct().Order(StringComparer.Ordinal)];
        return services.Length < 2 || members.All(static member => member.IsShared)
            ? null
            : $"The services {string.Join(" and ", services)} use the same name, so they take work from each other. "
                + "Put [service] in the name, or set IsShared in all of them. Stop the old instances before you deploy a new name.";
    }
}
