using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Etcd.Simulation.Clients;

/// <summary>The circumstances of a client's calls, which the API reads: its token and its cancellation.</summary>
#pragma warning disable CA1001 // A cancellation source without a timer holds no resources.
internal sealed class CallContext : ServerCallContext
#pragma warning restore CA1001
{
    // gRPC for ASP.NET looks for the HTTP request here if the call is not its own.
    private const string HttpContextKey = "__HttpContext";

    private readonly DefaultHttpContext _http = new();
    private readonly CancellationTokenSource _cancellation = new();

    /// <summary>Creates the circumstances of a call.</summary>
    /// <param name="token">The token in the metadata; null for none.</param>
    public CallContext(string? token)
    {
        Token = token;
        UserStateCore = new Dictionary<object, object> { [HttpContextKey] = _http };
        if (token is not null)
            _http.Request.Headers["token"] = token;
    }

    public string? Token { get; }

    protected override string MethodCore => "simulated";

    protected override string HostCore => "simulated";

    protected override string PeerCore => "simulated";

    protected override DateTime DeadlineCore => DateTime.MaxValue;

    protected override Metadata RequestHeadersCore => [];

    protected override CancellationToken CancellationTokenCore => _cancellation.Token;

    protected override Metadata ResponseTrailersCore => [];

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override AuthContext AuthContextCore => new(null, []);

    protected override IDictionary<object, object> UserStateCore { get; }

    public void Cancel() => _cancellation.Cancel();

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) => throw new NotSupportedException();

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;
}
