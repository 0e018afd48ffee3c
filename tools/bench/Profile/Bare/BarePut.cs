using Etcd.Server.Node;
using Etcd.Server.Primitives;

namespace Etcd.Bench.Profile.Bare;

/// <summary>A put that waits until it is stored.</summary>
internal sealed class BarePut(byte[] request) : TaskCompletionSource<byte[]>, IAnswer
{
    // As long as the header with which a put is answered.
    private static readonly byte[] Answer = new byte[30];

    public byte[] Request => request;

    /// <inheritdoc/>
    public bool IsShort { get; } = Trampoline.IsRunning;

    /// <inheritdoc/>
    public void Give() => SetResult(Answer);
}
