using Grpc.Core;

namespace Etcd.Client.Tests;

/// <summary>
/// Goal: a call whose response gRPC disposes of while it opens it ends like any cancelled or interrupted call. Method: the race lasts a few
/// instructions, so the tests get the exception from a disposed response, and wrap it as gRPC does.
/// </summary>
public sealed class DisposedResponseTests
{
    [Fact]
    public void It_is_a_cancellation_if_the_caller_has_cancelled()
    {
        var cancelled = new CancellationToken(canceled: true);

        Exception? seen = Caller.Translate(Race(), null, changes: true, cancelled);

        Assert.Equal(cancelled, Assert.IsType<OperationCanceledException>(seen).CancellationToken);
    }

    [Fact]
    public void Otherwise_it_is_transient_and_a_write_may_have_applied()
    {
        EtcdUnavailableException seen = Assert.IsType<EtcdUnavailableException>(Caller.Translate(Race(), null, changes: true, CancellationToken.None));

        Assert.True(seen.IsTransient && seen.OutcomeUnknown);
    }

    private static RpcException Race()
    {
        var content = new StringContent("");
        content.Dispose();
        InvalidOperationException cause = Assert.ThrowsAny<InvalidOperationException>(() => content.ReadAsStream());
        return new RpcException(new Status(StatusCode.Internal, "Error starting gRPC call.", cause));
    }
}
