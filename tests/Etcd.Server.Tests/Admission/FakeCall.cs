using Etcd.Server.Admission;

namespace Etcd.Server.Tests.Admission;

/// <summary>The client of one reservation, which remembers what admission has told it.</summary>
internal sealed class FakeCall(Caller caller) : IReservationHolder
{
    public string Address => "";

    public Caller? Caller => caller;

    public bool IsEvicted { get; private set; }

    public (Refusal Reason, TimeSpan? RetryAfter)? Refused { get; private set; }

    public void Evict() => IsEvicted = true;

    public void Explain(Refusal reason, TimeSpan? retryAfter) => Refused = (reason, retryAfter);
}
