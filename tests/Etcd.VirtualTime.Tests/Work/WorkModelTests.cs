namespace Etcd.VirtualTime.Tests.Work;

/// <summary>
/// Goal: under any faults, no two owners pass the fence, every partition is owned again within a bound, every occurrence has one
/// recorded outcome, and a repeat says that it is one. Method: <see cref="WorkModel"/>.
/// </summary>
public sealed class WorkModelTests() : ModelSuite(
    WorkModel.RunAsync,
    quickSeeds: 4,
    new()
    {
        ["certain first runs"] = 1000,
        ["owed occurrences"] = 1000,
        ["refused by the fence"] = 1000,
        ["repeats"] = 100,
        ["slow starts"] = 100,
        ["restores with a witness"] = 100,
        ["restores without a witness"] = 100,
        ["restores by the SDK"] = 100,
        ["recorded as Skipped redefined"] = 10,
        ["punctual skips"] = 50,
        ["rollbacks"] = 50,
        ["deleted states"] = 50,
    });
