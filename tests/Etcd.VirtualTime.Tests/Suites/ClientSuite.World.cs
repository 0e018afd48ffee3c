namespace Etcd.Client.Tests.Suites;

/// <content>In this project, each test has its own <see cref="World"/> with one member.</content>
public abstract partial class ClientSuite : IAsyncLifetime
{
    protected World World { get; private set; } = null!;

    private protected VirtualMember Member { get; set; } = null!;

    public virtual async ValueTask InitializeAsync()
    {
        World = Keep(await World.StartAsync());
        Member = (await World.StartClusterAsync())[0];
    }

    protected VirtualPort NewPort() => World.NewPort(Member);
}
