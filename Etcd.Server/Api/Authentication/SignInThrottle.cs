namespace Etcd.Server.Api.Authentication;

/// <summary>
/// Delays sign-ins after repeated failures. It never refuses one, because an honest client may share its address and user with the one that
/// fails. The delay comes before the check, because a guesser would not wait for a late refusal. Thread-safe.
/// </summary>
internal sealed class SignInThrottle(TimeProvider clock)
{
    private const int FreeFailures = 5;
    private const int SourcesMax = 4096;
    private static readonly TimeSpan HalfLife = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan DelayPerFailure = TimeSpan.FromMilliseconds(100);

    // etcdctl allows two seconds to connect and sign in.
    private static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(string Address, string? User, int? Port), Source> _sources = [];

    /// <summary>Runs a check of a password. Even a cancellation counts as a failure, because a slow response reveals a wrong password.</summary>
    /// <param name="address">The client's address.</param>
    /// <param name="port">The client's port, which tells connections apart.</param>
    /// <param name="user">An existing user, or empty.</param>
    /// <param name="check">The check. It receives its rank: the number of running and failed checks of its address, then user, then port.</param>
    /// <param name="cancellation">Stops the wait.</param>
    public async Task<T> RunAsync<T>(string address, int port, string user, Func<Func<IComparable>, Task<T>> check, CancellationToken cancellation)
    {
        Source[] sources = [SourceOf(address, null, null), SourceOf(address, user, null), SourceOf(address, user, port)];
        double excess = Math.Min(sources[1].Failures - FreeFailures, DelayMax / DelayPerFailure);
        if (excess > 0)
            await Task.Delay(excess * DelayPerFailure, clock, cancellation);

        Array.ForEach(sources, static source => source.Add(open: 1, failures: 0));
        int failures = 1;
        try
        {
            T result = await check(() => (sources[0].Load, sources[1].Load, sources[2].Load));
            failures = 0;
            return result;
        }
        finally
        {
            Array.ForEach(sources, source => source.Add(open: -1, failures));
        }
    }

    private Source SourceOf(string address, string? user, int? port)
    {
        lock (_sources)
        {
            if (_sources.Count >= SourcesMax)
                _sources.Keys.OrderBy(key => _sources[key].Load).Take(SourcesMax / 2).ToList().ForEach(key => _sources.Remove(key));

            Source source = _sources.GetValueOrDefault((address, user, port)) ?? (_sources[(address, user, port)] = new Source(clock));
            source.Add(open: 0, failures: 0);
            return source;
        }
    }

    private sealed class Source(TimeProvider clock)
    {
        private readonly Lock _gate = new();
        private long _updated = clock.GetTimestamp();
        private int _open;

        /// <summary>Decays only in <see cref="Add"/>, so that the waiters of one source compare as equal.</summary>
        public double Failures { get; private set; }

        public int Load => _open + (int)Math.Round(Failures);

        public void Add(int open, int failures)
        {
            lock (_gate)
            {
                long now = clock.GetTimestamp();
                Failures = failures + (Failures * Math.Pow(0.5, clock.GetElapsedTime(_updated, now) / HalfLife));
                _updated = now;
                _open += open;
            }
        }
    }
}
