namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>A power cut that has happened.</summary>
/// <param name="Description">What lost power, and at which file event.</param>
/// <param name="HitPhase">Whether the intended phase was still in progress when the members stood still.</param>
internal sealed record PowerCut(string Description, bool HitPhase);
