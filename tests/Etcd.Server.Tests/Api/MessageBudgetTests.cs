using Etcd.Protocol.Errors;
using Etcd.Server.Api.Calls;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Tests.Api;

/// <summary>Goal: a client that does not read keeps memory from others for a limited time only. Method: a fake clock.</summary>
public sealed class MessageBudgetTests
{
    private const int Bytes = 100_000;

    [Fact]
    public async Task A_stalled_call_is_aborted_only_when_another_needs_its_memory()
    {
        var clock = new FakeTimeProvider();
        var budget = new MessageBudget(Bytes, clock);
        var stalled = new Lifetime();
        var http = new DefaultHttpContext();
        http.Features.Set<IHttpRequestLifetimeFeature>(stalled);
        IDisposable held = budget.Take(Bytes, http)!;
        clock.Advance(TimeSpan.FromMinutes(1));
        budget.Renew(held);
        Assert.Throws<EtcdErrorException>(() => budget.Take(Bytes, new DefaultHttpContext()));
        clock.Advance(TimeSpan.FromMinutes(1));
        Assert.False(stalled.IsAborted);

        ValueTask<IDisposable?> waiting = budget.TakeAsync(Bytes, new DefaultHttpContext(), TestContext.Current.CancellationToken);
        Assert.Equal((true, false), (stalled.IsAborted, waiting.IsCompleted));
        held.Dispose();
        clock.Advance(TimeSpan.FromSeconds(1));
        (await waiting)!.Dispose();
        Assert.Equal(0, budget.Taken);
    }

    private sealed class Lifetime : IHttpRequestLifetimeFeature
    {
        public bool IsAborted { get; private set; }

        public CancellationToken RequestAborted { get; set; }

        public void Abort() => IsAborted = true;
    }
}
