namespace Etcd.Configuration.Formats;

/// <summary>A provider's response to a check, in its status report.</summary>
/// <param name="Id">The check.</param>
/// <param name="Refusal">Why it rejects the candidate; null if it accepts it.</param>
internal sealed record CheckVerdict(string Id, string? Refusal);
