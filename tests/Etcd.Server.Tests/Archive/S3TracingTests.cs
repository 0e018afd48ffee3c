using System.Diagnostics;
using Etcd.Server.Archive;
using Etcd.TestKit;

namespace Etcd.Server.Tests.Archive;

/// <summary>HttpClient adds a trace header to every request for which it starts a span, so the store can tell whether it did.</summary>
public sealed class S3TracingTests
{
    [Fact]
    [Trait("Category", "CI")]
    public async Task Requests_to_the_archive_start_no_spans()
    {
        await using FakeS3 store = await FakeS3.StartAsync();
        using var target = new S3ArchiveTarget(store.Location.Name, store.Url, TestContext.Current.CancellationToken, store.Location.Credentials);
        bool? isTraced = null;
        store.Fault = http =>
        {
            isTraced = http.Request.Headers.ContainsKey("traceparent");
            return Task.FromResult(false);
        };
        using Activity tracing = new Activity("test").Start();

        target.List("");

        Assert.False(isTraced);
    }
}
