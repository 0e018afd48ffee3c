using System.Collections.Concurrent;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Oncepb;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Etcd.Client.Tests.Calls;

/// <summary>
/// Goal: the client follows once.proto. Method: a scripted server fails attempts in a given order and records the calls: "?" for Position,
/// "plain" for etcd's Put, and a letter for each distinct retryable request.
/// </summary>
public sealed class ExactlyOnceTests : ClientSuite
{
    private readonly FakeTimeProvider _time = new();
    private readonly ConcurrentQueue<string> _calls = new();
    private readonly List<WriteRequest> _requests = [];
    private readonly List<string> _urls = [];
    private ConcurrentQueue<string> _script = new();
    private Task _positionGate = Task.CompletedTask;
    private string? _positionFailure;
    private ulong _index = 100;
    private int _tokens;

    protected override string Url => string.Join(',', _urls);

    private string Calls => string.Join(' ', _calls);

    [Theory]
    [InlineData("Timeout reset 503 NoLeader TooManyRequests", "? A A A A A A", 1)]
    [InlineData("stale", "? A ? B", 1)]
    [InlineData("stale stale stale", "? A ? B ? C plain", 1)]
    [InlineData("unsupported", "? A plain", 1)]
    [InlineData("404", "? A plain", 1)]
    [InlineData("403", "? A plain", 1)]
    [InlineData("RequestTooLarge", "? A plain", 1)]
    [InlineData("Timeout InvalidAuthToken", "? A A A", 2)]
    [InlineData("Timeout AuthOldRevision", "? A A A", 2)]
    [InlineData("Timeout final:AuthOldRevision", "? A A ? B", 2)] // After a timeout, the only address gets a new connection.
    public async Task The_request_changes_only_if_no_attempt_is_in_doubt(string script, string calls, int tokens)
    {
        await PutAsync(await ConnectAsync(script));

        Assert.Equal((calls, tokens), (Calls, _tokens));
        Assert.Distinct(_requests.Select(request => request.Id));
    }

    [Theory]
    [InlineData("lost")]
    [InlineData("stale")]
    [InlineData("unsupported")]
    [InlineData("404")]
    [InlineData("PermissionDenied")]
    [InlineData("RequestTooLarge")]
    public async Task The_outcome_is_unknown_once_no_member_can_know(string refusal)
    {
        EtcdClient client = await ConnectAsync($"Timeout {refusal} NoLeader {refusal} {refusal} {refusal}", endpoints: 2);

        EtcdException failure = await Assert.ThrowsAsync<EtcdUnavailableException>(() => PutAsync(client));

        Assert.Equal((EtcdErrorId.Timeout, true), (failure.ErrorId, failure.OutcomeUnknown));
        Assert.Matches("^[?]( A){4,6}$", Calls);
    }

    [Fact]
    public async Task Another_member_may_have_a_lost_response()
    {
        await PutAsync(await ConnectAsync("lost", endpoints: 2));

        Assert.Equal("? A A", Calls);
    }

    [Theory]
    [InlineData("Timeout final:LeaseNotFound", StatusCode.NotFound, false)]
    [InlineData("PermissionDenied", StatusCode.PermissionDenied, false)]
    [InlineData("lost", StatusCode.Unavailable, true)]
    [InlineData("unsupported Timeout", StatusCode.Unavailable, true)]
    [InlineData("Timeout NoLeader NoLeader NoLeader NoLeader NoLeader NoLeader", StatusCode.Unavailable, true)]
    public async Task A_failure_says_whether_any_attempt_may_have_been_applied(string script, StatusCode code, bool isUnknown)
    {
        EtcdClient client = await ConnectAsync(script);

        EtcdException failure = await Assert.ThrowsAnyAsync<EtcdException>(() => PutAsync(client));

        Assert.Equal((code, isUnknown), (failure.Code, failure.OutcomeUnknown));
    }

    [Theory]
    [InlineData("404")]
    [InlineData("403")]
    [InlineData("500")]
    [InlineData("503")]
    [InlineData("reset")]
    public async Task An_endpoint_that_refuses_the_service_gets_plain_writes_until_it_is_checked_again(string refusal)
    {
        EtcdClient client = await ConnectAsync();
        foreach (string? failure in new[] { refusal, null, refusal })
        {
            _positionFailure = failure;
            await PutAsync(client);
            await PutAsync(client);
            _time.Advance(TimeSpan.FromSeconds(30));
        }

        Assert.Matches("^[?] plain plain [?] A B( [?])+ plain plain$", Calls);
    }

    [Theory]
    [InlineData("reset", null, "? plain ? A B")]
    [InlineData("503", "503", "? plain ? plain plain")]
    [InlineData("404", null, "? plain plain plain")]
    public async Task Missing_support_is_checked_again_after_a_second_when_it_is_first_inferred(string first, string? later, string calls)
    {
        EtcdClient client = await ConnectAsync();
        foreach (string? failure in new[] { first, later, later })
        {
            _positionFailure = failure;
            await PutAsync(client);
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(calls, Calls);
    }

    [Fact]
    public async Task Writes_that_share_a_failed_position_call_do_not_delay_the_next_check()
    {
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        (_positionGate, _positionFailure) = (gate.Task, "503");
        EtcdClient client = await ConnectAsync();
        var puts = Task.WhenAll(PutAsync(client), PutAsync(client));
        gate.SetResult();
        await puts;

        _positionFailure = null;
        _time.Advance(TimeSpan.FromSeconds(1));
        await PutAsync(client);

        Assert.EndsWith("plain ? A", Calls, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_latest_position_is_used_while_it_is_recent_even_if_it_is_lower()
    {
        EtcdClient client = await ConnectAsync();
        await PutAsync(client);
        _index = 7;
        await PutAsync(client);
        await PutAsync(client);
        _index = 9;
        _time.Advance(TimeSpan.FromSeconds(2));
        await PutAsync(client);

        Assert.Equal("? A B C ? D", Calls);
        Assert.Equal([100ul, 100ul, 7ul, 9ul], _requests.Select(request => request.Since.Index));
    }

    [Fact]
    public async Task Concurrent_writes_share_a_position_call_that_outlives_the_first_of_them()
    {
        // While the clock stands still, only the first failure replaces the connection.
        EtcdClient client = await ConnectAsync("NoLeader");
        await client.Kv.GetAsync("k", null, Token);
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _positionGate = gate.Task;

        Task impatient = client.Kv.PutAsync("k", "v", new EtcdPutOptions { Timeout = TimeSpan.FromMilliseconds(1) }, Token).AsTask();
        var others = Task.WhenAll(PutAsync(client), PutAsync(client));
        Assert.False((await Assert.ThrowsAsync<EtcdTimeoutException>(() => impatient)).OutcomeUnknown);
        gate.SetResult();
        await others;

        Assert.Single(_calls, "?");
    }

    private static async Task PutAsync(EtcdClient client) =>
        Assert.Equal(42, (await client.Kv.PutAsync("k", "v", null, Token)).Header.Revision);

    // An HTTP status, a reset, a trailer, an etcd error, or "trailer:error".
    private static void Fail(HttpContext http, string how)
    {
        if (int.TryParse(how, out int status))
        {
            http.Response.StatusCode = status;
        }
        else if (how == "reset")
        {
            http.Abort();
        }
        else
        {
            string[] parts = how.Split(':');
            EtcdError? error = EtcdErrors.All.SingleOrDefault(known => known.Id.ToString() == parts[^1]);
            http.Response.ContentType = "application/grpc";
            http.Response.Headers.GrpcStatus = $"{(int)(error?.Code ?? StatusCode.FailedPrecondition)}";
            http.Response.Headers.GrpcMessage = error?.Text ?? how;
            if (char.IsLower(how[0]))
                http.Response.Headers["etcd-write"] = parts[0];
        }
    }

    private async Task<EtcdClient> ConnectAsync(string script = "", int endpoints = 1)
    {
        _script = new(script.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        for (int i = 0; i < endpoints; i++)
            _urls.Add(Keep(await ScriptedServer.StartAsync(HttpProtocols.Http2, RespondAsync, Token)).Url);
        return NewClient(configure: options =>
        {
            (options.TimeProvider, options.Retry.BaseDelay, options.Retry.MaxRetries) = (_time, TimeSpan.Zero, 5);
            options.TokenProvider = _ => new($"token{++_tokens}");
        });
    }

    private async Task RespondAsync(HttpContext http)
    {
        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body);
        string call = http.Request.Path.Value switch
        {
            "/oncepb.KV/Position" => "?",
            "/oncepb.KV/Put" => LetterOf(WriteRequest.Parser.ParseFrom(body.ToArray().AsSpan(5))),
            _ => "plain",
        };
        _calls.Enqueue(call);
        await _positionGate;
        string? failure = _positionFailure;
        if (call == "?" ? failure is not null : _script.TryDequeue(out failure))
        {
            Fail(http, failure!);
            return;
        }

        var position = new LogPosition { Index = _index };
        var put = new PutResponse { Header = new ResponseHeader { Revision = 42 } };
        await ScriptedServer.RespondAsync(http, call switch
        {
            "?" => new PositionResponse { Position = position },
            "plain" => put,
            _ => new WriteResponse { Position = position, Put = put },
        });
    }

    private string LetterOf(WriteRequest request)
    {
        lock (_requests)
        {
            if (!_requests.Contains(request))
                _requests.Add(request);
            return $"{(char)('A' + _requests.IndexOf(request))}";
        }
    }
}
