namespace Etcd.Interop.Tests;

/// <summary>
/// Tests that run one after another, with nothing beside them, because they take both cores themselves. All others mostly wait, for a member, a leader or
/// a lease to run out, and do so five at a time.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class SerialCollection
{
    public const string Name = "alone";
}
