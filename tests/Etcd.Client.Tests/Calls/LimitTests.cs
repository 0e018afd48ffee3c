using System.Collections.Concurrent;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Oncepb;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Etcd.Client.Tests.Calls;

/// <summary>
/// Goal: a refused call is retried after a pause, and its exception names the limit. Method: scripted servers, and a clock that records the
/// client's pauses and skips them.
/// </summary>
public sealed class LimitTests : ClientSuite
{
    private readonly ConcurrentQueue<(EtcdError Error, string? Limit, int? Milliseconds)> _refusals = new();
    private readonly PauseRecorder _time = new();
    private readonly List<string> _urls = [];
    private int _attempts;

    protected override string Url => string.Join(',', _urls);

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public async Task Each_retry_waits_for_the_named_delay_and_a_growing_one(bool isExactlyOnce, int endpoints)
    {
        EtcdClient client = await ConnectAsync(isExactlyOnce, endpoints);
        _refusals.Enqueue((EtcdErrors.TooManyRequests, "fair_share", 5 * 3_600_000));
        _refusals.Enqueue((EtcdErrors.TooManyRequests, null, null));

        await client.Kv.PutAsync("k", "v", null, Token);

        Assert.Equal(3, _attempts);
        Assert.Collection(_time.Pauses, static first => Assert.InRange(first.TotalHours, 6, 7), static second => Assert.InRange(second.TotalHours, 2, 4));
    }

    [Fact]
    public async Task A_delay_beyond_the_timeout_fails_at_once()
    {
        EtcdClient client = await ConnectAsync();
        _refusals.Enqueue((EtcdErrors.TooManyRequests, "user_write_bytes", 72 * 3_600_000));

        EtcdException failure = await Assert.ThrowsAsync<EtcdException>(async () => await client.Kv.PutAsync("k", "v", null, Token));

        Assert.Equal(("etcdserver: too many requests (limit: user_write_bytes)", "user_write_bytes"), (failure.Message, failure.Limit));
        Assert.Equal((TimeSpan.FromHours(72), true, false), (failure.RetryAfter, failure.IsTransient, failure.OutcomeUnknown));
        Assert.Equal((1, 0), (_attempts, _time.Pauses.Count));
    }

    [Fact]
    public async Task A_full_store_is_not_retried()
    {
        EtcdClient client = await ConnectAsync();
        _refusals.Enqueue((EtcdErrors.NoSpace, "reserve", null));

        EtcdException failure = await Assert.ThrowsAsync<EtcdException>(async () => await client.Kv.PutAsync("k", "v", null, Token));

        Assert.Equal((EtcdErrorId.NoSpace, "reserve", null, 1), (failure.ErrorId, failure.Limit, failure.RetryAfter, _attempts));
    }

    [Fact]
    public void A_refused_watch_names_its_limit_and_leaves_its_stream_alone()
    {
        EtcdException failure = ErrorMapper.FromReason(LimitTrailer.CancelReason(EtcdErrors.TooManyRequests, "user_watches"), null);

        Assert.Equal((EtcdErrorId.TooManyRequests, "user_watches", RetryAdvice.No), (failure.ErrorId, failure.Limit, failure.Advice));
    }

    private async Task<EtcdClient> ConnectAsync(bool isExactlyOnce = true, int endpoints = 1)
    {
        for (int i = 0; i < endpoints; i++)
            _urls.Add(Keep(await ScriptedServer.StartAsync(HttpProtocols.Http2, RespondAsync, Token)).Url);
        return NewClient(configure: options =>
        {
            (options.TimeProvider, options.Timeout, options.Retry.ExactlyOnceWrites) = (_time, TimeSpan.FromDays(1), isExactlyOnce);
            (options.Retry.BaseDelay, options.Retry.MaxDelay) = (TimeSpan.FromHours(2), TimeSpan.FromHours(10));
        });
    }

    private async Task RespondAsync(HttpContext http)
    {
        await http.Request.Body.CopyToAsync(Stream.Null);
        string path = http.Request.Path.Value!;
        if (!path.EndsWith("/Put", StringComparison.Ordinal))
        {
            await ScriptedServer.RespondAsync(http, new PositionResponse { Position = new() });
            return;
        }

        Interlocked.Increment(ref _attempts);
        if (!_refusals.TryDequeue(out (EtcdError Error, string? Limit, int? Milliseconds) refusal))
        {
            var put = new PutResponse { Header = new() };
            await ScriptedServer.RespondAsync(http, path == "/oncepb.KV/Put" ? new WriteResponse { Position = new(), Put = put } : put);
            return;
        }

        http.Response.ContentType = "application/grpc";
        http.Response.Headers.GrpcStatus = $"{(int)refusal.Error.WireCode}";
        http.Response.Headers.GrpcMessage = refusal.Error.Text;
        http.Response.Headers[LimitTrailer.Key] = refusal.Limit;
        http.Response.Headers[LimitTrailer.RetryAfterKey] = refusal.Milliseconds is { } delay ? $"{delay}" : null;
    }

    /// <summary>Only the pauses take an hour or more. The client's other timers never fire.</summary>
    private sealed class PauseRecorder : TimeProvider
    {
        public ConcurrentQueue<TimeSpan> Pauses { get; } = new();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (dueTime < TimeSpan.FromHours(1))
                return base.CreateTimer(static _ => { }, state, dueTime, period);

            Pauses.Enqueue(dueTime);
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
