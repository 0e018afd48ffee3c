namespace Etcd.VirtualTime.Tests.Work;

/// <summary>
/// Goal: under any faults, no two owners pass the fence, every partition is owned again within a bound, and no occurrence is claimed twice unless a
/// restore has rewound its claim. Method: <see cref="WorkModel"/>.
/// </summary>
public sealed class WorkModelTests() : ModelSuite(
    WorkModel.RunAsync, quickSeeds: 4, new() { ["occurrences"] = 1000, ["refused by the fence"] = 1000, ["restores"] = 100 });
