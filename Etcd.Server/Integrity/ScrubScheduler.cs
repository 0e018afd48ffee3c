using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Corruption;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Integrity;

/// <summary>
/// Paces the scrub: it reads everything once per interval, below a limit of bytes per second, so that it costs little under load. Called by the
/// store's disk thread.
/// </summary>
internal sealed class ScrubScheduler
{
    // The work of the startup comes first.
    private static readonly TimeSpan FirstWaitMax = TimeSpan.FromMinutes(1);

    private readonly MvccStore _store;
    private readonly MemberId _self;
    private readonly TimeSpan _interval;
    private readonly long _bytesPerSecond;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;
    private long _mark;
    private TimeSpan _wait;
    private long _began;
    private long _bytesBefore;
    private bool _isUnderWay;
    private bool _isWanted;

    /// <summary>Does not start reading.</summary>
    /// <param name="store">The store.</param>
    /// <param name="self">This member, for the log.</param>
    /// <param name="interval">From the start of one pass to that of the next; zero disables the scrub.</param>
    /// <param name="bytesPerSecond">The maximum read rate.</param>
    /// <param name="known">Corruption found before a restart: a pass starts there immediately, even if the scrub is disabled.</param>
    /// <param name="clock">The clock.</param>
    /// <param name="log">The member's logger.</param>
    public ScrubScheduler(MvccStore store, MemberId self, TimeSpan interval, long bytesPerSecond, StoreCorruption? known, TimeProvider clock, ILogger log)
    {
        _store = store;
        _self = self;
        _interval = interval;
        _bytesPerSecond = bytesPerSecond;
        _clock = clock;
        _log = log;
        _mark = clock.GetTimestamp();
        _wait = known is not null ? TimeSpan.Zero : interval < FirstWaitMax ? interval : FirstWaitMax;
        if (known is not null)
        {
            _isWanted = true;
            store.CheckFirst(known);
        }
    }

    /// <summary>Called at the end of each pass, on the thread of <see cref="RunOnce"/>.</summary>
    public Action PassEnded { get; set; } = static () => { };

    /// <summary>Reads the next chunk if it is due.</summary>
    /// <returns>When to call again.</returns>
    public TimeSpan RunOnce()
    {
        if (_interval <= TimeSpan.Zero && !_isWanted)
            return Timeout.InfiniteTimeSpan;

        TimeSpan left = _wait - _clock.GetElapsedTime(_mark);
        if (left > TimeSpan.Zero)
            return left;

        _mark = _clock.GetTimestamp();
        if (!_isUnderWay)
        {
            _isUnderWay = true;
            _began = _mark;
            _bytesBefore = _store.ScrubbedBytes;
        }

        int read = _store.ScrubOnce();
        _wait = read > 0 ? TimeSpan.FromSeconds((double)read / _bytesPerSecond) : EndPass();
        TimeSpan next = _wait - _clock.GetElapsedTime(_mark);
        return next > TimeSpan.Zero ? next : TimeSpan.Zero;
    }

    private TimeSpan EndPass()
    {
        _isUnderWay = false;
        _isWanted = false;
        TimeSpan took = _clock.GetElapsedTime(_began);
        RepairLogMessages.Scrubbed(_log, _self.ToString(), _store.ScrubbedBytes - _bytesBefore, took.ToString());
        PassEnded();
        return took < _interval ? _interval - took : TimeSpan.Zero;
    }
}
