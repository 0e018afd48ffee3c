using Etcd.Protocol.Errors;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Liveness;

internal enum ProbeKind
{
    Write,
    LinearizableRead,
    SerializableRead,
    KeepAlive,
}

/// <summary>A request whose latency and outcome the <see cref="LivenessChecker"/> judges.</summary>
internal sealed record Probe(Machine Machine, ProbeKind Kind, long SentAt)
{
    public bool IsAnswered { get; set; }

    public EtcdError? Error { get; set; }

    public bool Succeeded => IsAnswered && Error is null;
}
