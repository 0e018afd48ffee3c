namespace Etcd.VirtualTime.Tests.Rollouts;

/// <summary>Goal: a rollout stays within its stages under any faults. Method: <see cref="RolloutModel"/>.</summary>
public sealed class RolloutModelTests() : ModelSuite(RolloutModel.RunAsync, quickSeeds: 24, new()
{
    ["Committed"] = 300,
    ["Someone changed config/Color meanwhile."] = 30,
    ["The command was killed, or lost contact with etcd."] = 65,
    ["leader kills"] = 1000,
});
