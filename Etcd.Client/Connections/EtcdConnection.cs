using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Etcd.Server.Primitives;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Client;

/// <summary>The state that a client and its namespaces share: endpoints, token, calls, the watch stream and the keep-alive stream.</summary>
internal sealed class EtcdConnection : IAsyncDisposable
{
    // A member's limit for all headers of a call is 32 KiB, and a file in UTF-16 takes twice that.
    private const int TokenBytesMax = 64 * 1024;

    private readonly CancellationTokenSource _ending = new();
    private readonly CallExecutor _anonymous;
    private readonly Task _syncing;
    private int _disposed;

    public EtcdConnection(EtcdClientOptions options, ILoggerFactory? loggers)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        Options = options.Copy();
        Options.TimeProvider = Time.Control?.ForClient ?? Time;
        Log = (loggers ?? NullLoggerFactory.Instance).CreateLogger("Etcd.Client");
        Pool = new EndpointPool(Options, Log);
        Tokens = CreateTokens();
        Contact = new ClusterAvailability(Log);
        _anonymous = new CallExecutor(Pool, new TokenSource(new CallHeaders(null), null), Options, Contact, Log);
        CallExecutor = new CallExecutor(Pool, Tokens, Options, Contact, Log);
        WatchHubs = new WatchHubs(this);
        Lines = new WaitQueueWatches(this);
        Placeholders = new PlaceholderWarning(Log);
        Leases = new KeepAliveHub(this);
        _syncing = Options.EndpointSyncInterval is { } interval ? StartSync(interval.ForTimer()) : Task.CompletedTask;
    }

    public EtcdClientOptions Options { get; }

    public ILogger Log { get; }

    public TimeProvider Time => Options.TimeProvider;

    public EndpointPool Pool { get; }

    public TokenSource Tokens { get; }

    public ClusterAvailability Contact { get; }

    public CallExecutor CallExecutor { get; }

    public WatchHubs WatchHubs { get; }

    public KeepAliveHub Leases { get; }

    public LocalLocks LocalLocks { get; } = new();

    public WaitQueueWatches Lines { get; }

    public PlaceholderWarning Placeholders { get; }

    /// <summary>Cancelled when the client is disposed of.</summary>
    public CancellationToken Ending => _ending.Token;

    public bool IsDisposed => Volatile.Read(ref _disposed) != 0;

    // All calls wait for the sign-in or the token provider, and none can cancel it, so it must end by itself.
    private TimeSpan TokenTimeout => Options.Timeout == Timeout.InfiniteTimeSpan ? TimeSpan.FromMinutes(1) : Options.Timeout;

    /// <summary>The clock for deadlines, for code that accepts any implementation of the client.</summary>
    public static TimeProvider DeadlineClockOf(IEtcdClient client) =>
        (client.Leases as LeaseClient)?.Connection.Time.ForDeadlines ?? TimeProvider.System;

    /// <inheritdoc cref="IControlledClock.TryRenew"/>
    public TimeSpan? TryRenewWithoutCall(EtcdLeaseId lease)
    {
        if (Time.Control is not { } control || IsDisposed)
            return null;
        foreach (Endpoint endpoint in Pool.All)
        {
            if (control.TryRenew(endpoint.Address.Uri, lease.Value) is { } timeToLive)
                return timeToLive;
        }

        return null;
    }

    public void ThrowIfDisposed() => ObjectDisposedException.ThrowIf(IsDisposed, typeof(EtcdClient));

    /// <summary>Replaces the endpoints with the client URLs of all started voting members.</summary>
    public async ValueTask SyncEndpointsAsync(CancellationToken cancellation)
    {
        MemberListResponse list = await CallExecutor.CallAsync(
            RpcMethods.MemberList, new MemberListRequest { Linearizable = true }, null, cancellation).ConfigureAwait(false);
        // A member without a name has not started, and a learner serves only a few kinds of requests.
        Member[] voters = [.. list.Members.Where(m => m.Name.Length != 0 && !m.IsLearner)];
        // A cluster that moves to TLS advertises plaintext URLs until the end. Following them would expose the password.
        bool needsTls = Options.Endpoints.All(IsTls);
        if (needsTls && voters.Any(m => m.ClientURLs.Count > 0 && !m.ClientURLs.Any(IsTls)))
            return;
        string[] urls = [.. voters.SelectMany(m => m.ClientURLs).Where(url => needsTls ? IsTls(url) : IsUsable(url))];
        if (Pool.Replace(urls))
            ClientLog.EndpointsChanged(Log, string.Join(", ", urls));
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
            return;
        await _ending.CancelAsync().ConfigureAwait(false);
        await _syncing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await WatchHubs.DisposeAsync().ConfigureAwait(false);
        await Leases.DisposeAsync().ConfigureAwait(false);
        Pool.Dispose();
        Tokens.Dispose();
        _ending.Dispose();
    }

    private static bool IsUsable(string url) => EndpointAddress.TryParse(url, out _);

    private static bool IsTls(string url) => EndpointAddress.TryParse(url, out EndpointAddress? address) && address.IsTls;

    private TokenSource CreateTokens()
    {
        if (Options.PasswordFile is { } file)
            return new TokenSource(null, new PasswordFileSignIn(Path.GetFullPath(file), AuthenticateAsync, Log).SignInAsync, Ending) { SignsIn = true };
        if (Options.Password is { } password)
            return new TokenSource(null, cancellation => AuthenticateAsync(password, cancellation), Ending) { SignsIn = true };
        if (Options.TokenProvider is { } provider)
            return Renewed(cancellation => AskAsync(provider, cancellation));
        if (Options.TokenFile is not null && Path.GetFullPath(Options.TokenFile) is var path)
            return Renewed(cancellation => ReadTokenAsync(path, cancellation));
        return new TokenSource(new CallHeaders(WithUser(Options.Token)), null);

        TokenSource Renewed(Func<CancellationToken, ValueTask<string?>> ask) =>
            new(null, async cancellation => WithUser(await ask(cancellation).ConfigureAwait(false)), Ending) { Renewal = new(this, Ending) };

        string? WithUser(string? token) => token is not null && Options.Username is { } user ? TokenUserChoice.With(user, token) : token;
    }

    private static async ValueTask<string?> ReadTokenAsync(string path, CancellationToken cancellation)
    {
        SecretFile.Content file = await new SecretFile(path, TokenBytesMax).ReadAsync(SecretFile.Grace, cancellation).ConfigureAwait(false);
        return file.Secret?.Trim() is { Length: > 0 } token && !token.AsSpan().ContainsAnyExceptInRange(' ', '~')
            ? token
            : throw ErrorMapper.Make(new Failure
            {
                Message = $"The token file {path} {file.Problem ?? "must have one line of ASCII"}.",
                Code = StatusCode.Unauthenticated,
            });
    }

    // A cancellation inside the provider must not be mistaken for the caller's.
    private async ValueTask<string?> AskAsync(Func<CancellationToken, ValueTask<string>> provider, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(TokenTimeout.ForTimer(), Time.ForDeadlines);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        CancellationToken ending = limit.Token;
        try
        {
            return await Task.Run(() => provider(ending).AsTask(), ending).WaitAsync(ending).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (cancellation.IsCancellationRequested)
        {
            throw new OperationCanceledException(e.Message, e, cancellation);
        }
        catch (Exception e)
        {
            throw ErrorMapper.Make(new Failure
            {
                Message =
                    "The token provider failed: " + (ending.IsCancellationRequested ? $"it did not return within {TokenTimeout}." : e.Message),
                Code = StatusCode.Unauthenticated,
                Cause = e,
            });
        }
    }

    private async ValueTask<string?> AuthenticateAsync(string password, CancellationToken cancellation)
    {
        var request = new AuthenticateRequest { Name = Options.Username, Password = password };
        var options = new EtcdCallOptions { Timeout = TokenTimeout };
        try
        {
            return (await _anonymous.CallAsync(RpcMethods.Authenticate, request, options, cancellation).ConfigureAwait(false)).Token;
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.AuthNotEnabled)
        {
            // Authentication is off, so no token is needed. If it is turned on later, a call is refused and the client asks for a token.
            return null;
        }
        catch (EtcdException e) when (e.Advice == RetryAdvice.IfRepeatable)
        {
            // The calls that wait for the token have not been sent, so even a write may try again.
            throw ErrorMapper.Make(Failure.Of(e) with { Advice = RetryAdvice.Always });
        }
    }

    // The interval counts from now, not from when the thread pool starts the loop.
    private Task StartSync(TimeSpan interval)
    {
        var timer = new PeriodicTimer(interval, Time);
        return Background.Run(async () =>
        {
            using (timer)
                await SyncAsync(timer, _ending.Token).ConfigureAwait(false);
        });
    }

    private async Task SyncAsync(PeriodicTimer timer, CancellationToken cancellation)
    {
        bool fails = false;
        while (await timer.WaitForNextTickAsync(cancellation).ConfigureAwait(false))
        {
            try
            {
                await SyncEndpointsAsync(cancellation).ConfigureAwait(false);
                fails = false;
            }
            catch (EtcdException e)
            {
                // Log a transient failure only at the Debug level, because an unavailable cluster has its own warning.
                ClientLog.EndpointSyncFailed(Log, fails || e.IsTransient ? LogLevel.Debug : LogLevel.Warning, e.Message);
                fails = true;
            }
        }
    }
}
