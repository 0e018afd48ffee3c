namespace Etcd.ClusterKit;

/// <summary>
/// Tests that saturate two cores, and so run one at a time, after the other tests of their project. xUnit finds a collection's definition
/// only in the test assembly, so each project links this file.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class SerialCollection
{
    public const string Name = "alone";
}
