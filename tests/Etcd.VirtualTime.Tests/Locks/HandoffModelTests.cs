namespace Etcd.VirtualTime.Tests.Locks;

/// <summary>
/// Goal: a release that creates the next caller's key keeps exclusion, order and fencing, and leaves no key behind. Method: <see cref="HandoffModel"/>.
/// </summary>
public sealed class HandoffModelTests() : ModelSuite(
    HandoffModel.RunAsync, quickSeeds: 20, new() { ["plain keys"] = 10_000, ["successors' keys"] = 10_000, ["given up"] = 10_000 });
