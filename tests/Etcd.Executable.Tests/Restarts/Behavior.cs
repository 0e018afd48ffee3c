namespace Etcd.Executable.Tests.Restarts;

/// <summary>What a client can see of an instance's settings.</summary>
/// <param name="Orders">The status of a call with the first key, then the payment host and the database user.</param>
/// <param name="AcceptsNextKey">Whether a token of the second signing key is valid.</param>
/// <param name="AcceptsLongUrl">Whether Kestrel allows a request line of 10,000 bytes.</param>
internal sealed record Behavior(string Orders, bool AcceptsNextKey = false, bool AcceptsLongUrl = false);
