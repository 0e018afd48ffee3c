namespace Etcd.Configuration.Formats;

/// <summary>What is usual for a service. An instance that starts with a candidate has no past, so it is compared with this.</summary>
/// <param name="FailingChecks">The health checks that are not healthy.</param>
internal sealed record HostBaseline(IReadOnlyList<string> FailingChecks)
{
    public static HostBaseline Merge(IEnumerable<HostBaseline> all) => new([.. all.SelectMany(static one => one.FailingChecks).Distinct()]);
}
