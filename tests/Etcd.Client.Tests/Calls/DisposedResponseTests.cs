using Grpc.Core;

namespace Etcd.Client.Tests.Calls;

/// <summary>
/// Goal: a call whose response gRPC disposes of while it opens it ends like any cancelled or interrupted call. Method: the race lasts a few
/// instructions, so the tests get the exception from a response whose stream is gone, and wrap it as gRPC does.
/// </summary>
public sealed class DisposedResponseTests(ClientServerFixture member) : IClassFixture<ClientServerFixture>
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_disposed_response_is_a_cancellation_if_the_caller_has_cancelled(bool isDisposed)
    {
        var cancelled = new CancellationToken(canceled: true);

        Exception? seen = CallExecutor.Translate(await RaceAsync(isDisposed), null, changes: true, cancelled);

        Assert.Equal(cancelled, Assert.IsType<OperationCanceledException>(seen).CancellationToken);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_disposed_response_is_otherwise_transient_with_an_unknown_write_outcome(bool isDisposed)
    {
        EtcdUnavailableException seen = Assert.IsType<EtcdUnavailableException>(
            CallExecutor.Translate(await RaceAsync(isDisposed), null, changes: true, CancellationToken.None));

        Assert.True(seen.IsTransient && seen.OutcomeUnknown);
    }

    private async Task<RpcException> RaceAsync(bool isDisposed)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        using var http = new HttpClient();
        using HttpResponseMessage response = await http.GetAsync(new Uri(member.Url + "/version"), HttpCompletionOption.ResponseHeadersRead, token);
        // Disposal first takes the stream, then marks the content. Each step has its own exception.
        if (isDisposed)
            response.Content.Dispose();
        else
            await response.Content.CopyToAsync(Stream.Null, token);
        InvalidOperationException cause = await Assert.ThrowsAnyAsync<InvalidOperationException>(() => response.Content.ReadAsStreamAsync(token));
        return new RpcException(new Status(StatusCode.Internal, "Error starting gRPC call.", cause));
    }
}
