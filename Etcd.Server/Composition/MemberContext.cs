using Etcd.Server.Hosting.Flags;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Composition;

/// <summary>What all components of one member share: its settings, its host, and the signal that it is stopping.</summary>
internal sealed class MemberContext(MemberSettings settings, IMemberHost host) : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();

    public MemberSettings Settings => settings;

    public ServerOptions Options => settings.Options;

    public IMemberHost Host => host;

    public ILogger Logger { get; } = host.Log;

    public TimeProvider Clock { get; } = host.Clock;

    /// <summary>Canceled when the member begins to stop.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Unlike <see cref="Stopping"/>, this may still be read after the member is disposed.</summary>
    public bool IsStopping => _stopping.IsCancellationRequested;

    public void BeginStop() => _stopping.Cancel();

    public void Dispose() => _stopping.Dispose();
}
