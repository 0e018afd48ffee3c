namespace Etcd.Server.Admission;

/// <summary>How a connection is used.</summary>
/// <param name="Address">The client's address, without a port.</param>
/// <param name="User">Empty if no call has named one.</param>
/// <param name="IsPlaintext">Whether it is TCP without TLS.</param>
/// <param name="UsesRoot">Whether it works with keys or leases in the role root.</param>
internal sealed record Exposure(string Address, string User, bool IsPlaintext, bool UsesRoot);

/// <summary>The clients that use plaintext or root: all that are connected, and a bounded list of the last day's. Thread-safe.</summary>
internal sealed class ExposedClients(TimeProvider clock)
{
    public const int ClosedMax = 256;

    private static readonly TimeSpan Retention = TimeSpan.FromDays(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<Exposure, int> _open = [];
    private readonly Dictionary<Exposure, (long Count, DateTimeOffset Last)> _closed = [];

    public int PlaintextOpen { get; private set; }

    public long PlaintextTotal { get; private set; }

    /// <summary>Records a call. An anonymous call does not clear the connection's user, and its use of root is never cleared.</summary>
    public void Note(Connection connection, Exposure use)
    {
        lock (_gate)
        {
            Exposure? before = connection.Use;
            if (connection.IsClosed || !(use.IsPlaintext || use.UsesRoot) || (before is not null && (before.UsesRoot || use.User.Length == 0)))
                return;

            if (before is not null)
                CountOpen(before, -1);
            else if (use.IsPlaintext)
                PlaintextTotal++;

            CountOpen(connection.Use = use, +1);
        }
    }

    public void Close(Connection connection)
    {
        lock (_gate)
        {
            Exposure? use = connection.Use;
            (connection.Use, connection.IsClosed) = (null, true);
            if (use is null)
                return;

            CountOpen(use, -1);
            _closed[use] = (ClosedOf(use).Count + 1, clock.GetUtcNow());
            if (_closed.Count > ClosedMax)
                _closed.Remove(_closed.MinBy(static client => client.Value.Last).Key);
        }
    }

    /// <summary>Some of the clients that match, the connected ones first.</summary>
    public List<(Exposure Use, int Open, long Closed, DateTimeOffset LastClosed)> List(Func<Exposure, bool> matches)
    {
        lock (_gate)
        {
            return
            [
                .. _open.Keys.Where(matches).Take(ClosedMax).Union(_closed.Keys.Where(use => matches(use) && ClosedOf(use).Count > 0))
                    .Select(use => (use, _open.GetValueOrDefault(use), ClosedOf(use).Count, ClosedOf(use).Last)),
            ];
        }
    }

    private (long Count, DateTimeOffset Last) ClosedOf(Exposure use) =>
        _closed.GetValueOrDefault(use) is var closed && clock.GetUtcNow() - closed.Last < Retention ? closed : (0, DateTimeOffset.UnixEpoch);

    private void CountOpen(Exposure use, int change)
    {
        PlaintextOpen += use.IsPlaintext ? change : 0;
        if ((_open[use] = _open.GetValueOrDefault(use) + change) == 0)
            _open.Remove(use);
    }

    /// <summary>The recorded use of one connection.</summary>
    internal sealed class Connection
    {
        /// <summary>A caller that is already recorded, so that its further calls can be skipped. Accessed without the lock.</summary>
        public Caller? Known { get; set; }

        public Exposure? Use { get; set; }

        public bool IsClosed { get; set; }
    }
}
