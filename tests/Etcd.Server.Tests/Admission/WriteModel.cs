using Etcd.Server.Admission;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Admission;

/// <summary>
/// A queueing model of a cluster, on a fake clock, with the real <see cref="FairShareLimiter"/> in each member. A write waits for a shared CPU, and then for
/// two disks in a row, each of which syncs all that is pending at once. Writers run in a closed loop, and a light caller puts at a fixed rate.
/// </summary>
internal sealed class WriteModel
{
    private const double CpuSecondsPerCall = 400e-6;
    private const double CpuBytesPerSecond = 100e6;
    private const double DiskBytesPerSecond = 200e6;
    private const double TickSeconds = 0.1;

    private readonly FakeTimeProvider _clock = new();
    private readonly PriorityQueue<Action, (double At, long Order)> _events = new();
    private readonly Disk[] _disks = [new(), new()];
    private readonly SlotPool _slotPool = new("put", int.MaxValue);
    private readonly AdmissionControl _reservations;
    private readonly Member[] _members;
    private readonly Random _random;
    private readonly DateTimeOffset _origin;
    private double _now;
    private double _cpuFreeAt;
    private long _order;
    private Seen _seen = new();

    public WriteModel(int seed, double syncMilliseconds, int members = 1)
    {
        _random = new Random(seed);
        _clock.Advance(TimeSpan.FromSeconds(_random.Next(60)));
        _origin = _clock.GetUtcNow();
        SyncMilliseconds = syncMilliseconds;
        _reservations = new AdmissionControl(MemoryBudget.Unlimited, _clock, NullLogger.Instance);
        _members = [.. Enumerable.Range(0, members).Select(_ => new Member(new FairShareLimiter(_clock, new ClusterWriters())))];
        foreach (Member member in _members)
            After(_random.NextDouble() * TickSeconds, () => Tick(member));
    }

    public double SyncMilliseconds { get; set; }

    /// <summary>The chance that a sync takes ten times as long.</summary>
    public double StallChance { get; init; }

    /// <summary>Whether the light caller counts as the writers' caller, which turns fair shares off.</summary>
    public bool IsOneCaller { get; init; }

    /// <summary>Writers from this number on stop after their current put.</summary>
    public int WritersMax { get; set; } = int.MaxValue;

    /// <summary>Starts writers, spread over the members.</summary>
    public void StartWriters(int count, int valueBytes)
    {
        for (int i = 0; i < count; i++)
        {
            (int writer, Member member, Reservation call) = (i, _members[i % _members.Length], _reservations.Open(_slotPool)!);
            After(_random.NextDouble() * TickSeconds, Repeat);

            void Repeat() => Put(member, member.Heavy, call, valueBytes, succeeded =>
            {
                _seen.Puts += succeeded ? 1 : 0;
                _seen.Refusals += succeeded ? 0 : 1;
                if (writer < WritersMax)
                    After(succeeded ? 0 : TickSeconds, Repeat);
            });
        }
    }

    /// <summary>Starts a light caller on every member.</summary>
    /// <param name="intervalSeconds">The time from one put to the next.</param>
    /// <param name="isSequential">Whether that time begins only with the response.</param>
    public void StartLightCaller(double intervalSeconds = 0.1, bool isSequential = false)
    {
        foreach (Member member in _members)
        {
            After(_random.NextDouble() * intervalSeconds, Repeat);

            void Repeat()
            {
                (double began, Reservation call) = (_now, _reservations.Open(_slotPool)!);
                Put(member, IsOneCaller ? member.Heavy : member.Light, call, 0, _ =>
                {
                    _seen.Latencies.Add(_now - began);
                    if (isSequential)
                        After(intervalSeconds, Repeat);
                });
                if (!isSequential)
                    After(intervalSeconds, Repeat);
            }
        }
    }

    /// <summary>Lets time pass, and returns what the clients saw meanwhile.</summary>
    public Seen Run(double seconds)
    {
        _seen = new Seen();
        for (double end = _now + seconds; _events.TryPeek(out _, out (double At, long) next) && next.At <= end;)
        {
            _now = next.At;
            _clock.SetUtcNow(_origin + TimeSpan.FromSeconds(_now));
            _events.Dequeue()();
        }

        return _seen;
    }

    private void After(double seconds, Action action) => _events.Enqueue(action, (_now + seconds, _order++));

    private void Tick(Member member)
    {
        member.FairShareLimiter.Tick([member.Heavy, member.Light]);
        member.Resume();
        _seen.WasSaturated |= member.FairShareLimiter.IsSaturated;
        After(TickSeconds, () => Tick(member));
    }

    private void Put(Member member, Caller caller, Reservation call, int bytes, Action<bool> ended)
    {
        if (member.FairShareLimiter.Acquire(call, caller.Queue, WorkKind.Write, FairShareLimiter.CallCost + bytes) is { } turn)
            member.Waiting[caller].Enqueue((turn, Begin));
        else
            Begin(true);

        void Begin(bool mayRun)
        {
            if (!mayRun)
            {
                ended(false);
                return;
            }

            _cpuFreeAt = Math.Max(_cpuFreeAt, _now) + CpuSecondsPerCall + (bytes / CpuBytesPerSecond);
            After(_cpuFreeAt - _now, () => Write(_disks[0], bytes, () => Write(_disks[1], bytes, End)));
        }

        void End()
        {
            member.FairShareLimiter.Release(call, caller.Queue);
            member.Resume();
            ended(true);
        }
    }

    private void Write(Disk disk, int bytes, Action synced)
    {
        disk.Pending.Add((bytes, synced));
        if (!disk.IsSyncing)
            Sync(disk);
    }

    private void Sync(Disk disk)
    {
        (List<(int Bytes, Action Synced)> batch, disk.Pending, disk.IsSyncing) = (disk.Pending, [], disk.Pending.Count > 0);
        if (!disk.IsSyncing)
            return;

        double factor = _random.NextDouble() < StallChance ? 10 : 0.8 + (0.4 * _random.NextDouble());
        After((factor * SyncMilliseconds / 1000) + (batch.Sum(static write => (double)write.Bytes) / DiskBytesPerSecond), () =>
        {
            batch.ForEach(static write => write.Synced());
            Sync(disk);
        });
    }

    /// <summary>The writers' puts and refusals, and the light caller's latencies in seconds.</summary>
    internal sealed class Seen
    {
        public int Puts { get; set; }

        public int Refusals { get; set; }

        public bool WasSaturated { get; set; }

        public List<double> Latencies { get; } = [];

        public double Median => Percentile(0.5);

        public double Percentile(double fraction) => Latencies.Order().ElementAt((int)(fraction * Latencies.Count));

        public override string ToString() => $"{Puts} puts, {Refusals} refusals, median {Median:0.000} s, p99 {Percentile(0.99):0.000} s";
    }

    private sealed class Disk
    {
        public List<(int Bytes, Action Synced)> Pending { get; set; } = [];

        public bool IsSyncing { get; set; }
    }

    private sealed class Member
    {
        public Member(FairShareLimiter fairShareLimiter) => (FairShareLimiter, Waiting) = (fairShareLimiter, new() { [Heavy] = [], [Light] = [] });

        public FairShareLimiter FairShareLimiter { get; }

        public Caller Heavy { get; } = new("heavy", isUser: false, limits: null);

        public Caller Light { get; } = new("light", isUser: false, limits: null);

        public Dictionary<Caller, Queue<(Task<bool> Turn, Action<bool> Begin)>> Waiting { get; }

        /// <summary>Continues the calls whose wait has ended. They end in order, so no task needs a continuation.</summary>
        public void Resume()
        {
            foreach (Queue<(Task<bool> Turn, Action<bool> Begin)> queue in Waiting.Values)
            {
                while (queue.TryPeek(out (Task<bool> Turn, Action<bool> Begin) first) && first.Turn.IsCompleted)
                    queue.Dequeue().Begin(first.Turn is { Result: true });
            }
        }
    }
}
