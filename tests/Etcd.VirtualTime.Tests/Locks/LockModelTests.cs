namespace Etcd.VirtualTime.Tests.Locks;

/// <summary>
/// Goal: no Try call reports a lock as taken that was free throughout, none calls a slow cluster an outage, and none is more than two seconds late.
/// Method: <see cref="LockModel"/>.
/// </summary>
public sealed class LockModelTests() : ModelSuite(
    LockModel.RunAsync, quickSeeds: 20, new() { ["late locks"] = 2000, ["refusals"] = 1000, ["outages"] = 1000, ["slow releases"] = 400 });
