using Etcd.Server.Api.Calls;

namespace Etcd.Server.Tests.Api;

/// <summary>Goal: a stream whose client is gone ends as cancelled, and a fault of a service stays one. Method: failed tasks, as gRPC returns them.</summary>
public sealed class CallErrorsTests
{
    [Theory]
    [InlineData("Can't read messages after the request is complete.", true)]
    [InlineData("Can't write the message because the request is complete.", true)]
    [InlineData("Sequence contains no elements", false)]
    public async Task Unthrown_exception_is_recognized_by_its_message(string text, bool isOfConnection)
    {
        InvalidOperationException failure = await Assert.ThrowsAsync<InvalidOperationException>(() => Task.FromException(new InvalidOperationException(text)));

        Assert.Equal(isOfConnection, CallErrors.IsConnectionError(failure));
    }
}
