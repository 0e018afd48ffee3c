namespace Etcd.VirtualTime.Tests.Rollouts;

/// <summary>Goal: a rollout by restart stores only what the instances have started with, under any faults. Method: <see cref="RestartModel"/>.</summary>
public sealed class RestartModelTests() : ModelSuite(RestartModel.RunAsync, quickSeeds: 24, new()
{
    ["Committed"] = 200,
    ["Unhealthy"] = 200,
    ["Unavailable"] = 40,
});
