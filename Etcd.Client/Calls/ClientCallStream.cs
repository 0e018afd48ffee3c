using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// A stream of <see cref="ClientCallInvoker"/>. It opens in the background, because the client may have to sign in first; reads and writes wait for it.
/// </summary>
internal sealed class ClientCallStream<TRequest, TResponse> : IAsyncStreamReader<TResponse>, IClientStreamWriter<TRequest>, IDisposable
{
    private readonly EtcdConnection _connection;
    private readonly string? _address;
    private readonly CallOptions _options;
    private readonly Open _open;
    private readonly CancellationTokenSource _ending;
    private readonly CancellationToken _ended;
    private readonly Task<(IClientStreamWriter<TRequest>? Writer, IAsyncStreamReader<TResponse> Reader, IDisposable Call)> _opening;
    private Endpoint? _endpoint;
    private CallHeaders? _headers;
    private bool _isDisposed;

    public ClientCallStream(EtcdConnection connection, string? address, CallOptions options, Open open)
    {
        if (options.Headers is { Count: > 0 })
            throw new NotSupportedException("The client sets the headers of its calls itself.");

        _connection = connection;
        _address = address;
        _options = options;
        _open = open;
        _ending = CancellationTokenSource.CreateLinkedTokenSource(options.CancellationToken);
        _ended = _ending.Token;
        _opening = OpenAsync();
    }

    public delegate (IClientStreamWriter<TRequest>? Writer, IAsyncStreamReader<TResponse> Reader, IDisposable Call) Open(
        Endpoint endpoint, CallOptions options);

    public Status Status { get; private set; } = Status.DefaultSuccess;

    public TResponse Current { get; private set; } = default!;

    public WriteOptions? WriteOptions { get; set; }

    public Task<bool> MoveNext(CancellationToken cancellationToken) => DoAsync(
        async call =>
        {
            if (!await call.Reader.MoveNext(cancellationToken).ConfigureAwait(false))
                return false;

            Current = call.Reader.Current;
            // A watch is refused in a message, not with a status. The next stream must sign in again.
            if (Current is Protocol.Etcdserverpb.WatchResponse { Canceled: true, CancelReason.Length: > 0 } refusal
                && ErrorMapper.FromReason(refusal.CancelReason, null) is { Advice: RetryAdvice.WithNewToken } failure)
            {
                _connection.CallExecutor.NoteFailure(failure, _endpoint, _headers);
            }

            return true;
        },
        cancellationToken);

    public Task WriteAsync(TRequest message) => WriteAsync(message, CancellationToken.None);

    public Task WriteAsync(TRequest message, CancellationToken cancellationToken) => DoAsync(
        async call =>
        {
            await call.Writer!.WriteAsync(message, cancellationToken).ConfigureAwait(false);
            return true;
        },
        cancellationToken);

    public Task CompleteAsync() => DoAsync(
        async call =>
        {
            await call.Writer!.CompleteAsync().ConfigureAwait(false);
            return true;
        },
        CancellationToken.None);

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
            return;

        _ending.Cancel();
        _ending.Dispose();
        _ = CloseAsync();
    }

    /// <summary>Completes once the call has started. The result contains no headers.</summary>
    public async Task<Metadata> WaitForOpeningAsync()
    {
        await _opening.ConfigureAwait(false);
        return [];
    }

    private async Task CloseAsync()
    {
        // Signing in may take a moment to notice that it is cancelled.
        await ((Task)_opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_opening.IsCompletedSuccessfully)
            (await _opening.ConfigureAwait(false)).Call.Dispose();

        Interlocked.Exchange(ref _endpoint, null)?.Leave();
    }

    private async Task<(IClientStreamWriter<TRequest>? Writer, IAsyncStreamReader<TResponse> Reader, IDisposable Call)> OpenAsync()
    {
        _headers = await _connection.CallExecutor.HeadersAsync(_options.Deadline ?? DateTime.MaxValue, _ended).ConfigureAwait(false);
        _endpoint = _address is null ? _connection.Pool.Enter() : _connection.Pool.EnterAt(_address);
        return _open(_endpoint, new CallOptions(_headers.For(_connection.Options.RequireLeader), _options.Deadline, _ended));
    }

    private async Task<bool> DoAsync(
        Func<(IClientStreamWriter<TRequest>? Writer, IAsyncStreamReader<TResponse> Reader, IDisposable Call), Task<bool>> act, CancellationToken cancellation)
    {
        Endpoint? endpoint = null;
        try
        {
            (IClientStreamWriter<TRequest>?, IAsyncStreamReader<TResponse>, IDisposable) call = await _opening.ConfigureAwait(false);
            endpoint = _endpoint;
            return await act(call).ConfigureAwait(false);
        }
        catch (Exception e) when (CallExecutor.Translate(e, endpoint, changes: false, cancellation.IsCancellationRequested ? cancellation : _ended) is { } translated)
        {
            if (translated is EtcdException failure)
            {
                _connection.CallExecutor.NoteFailure(failure, endpoint, _headers);
                Status = new Status(failure.Code, failure.Message);
            }

            throw translated;
        }
    }
}
