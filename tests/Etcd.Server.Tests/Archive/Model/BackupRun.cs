using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Node;

namespace Etcd.Server.Tests.Archive.Model;

/// <summary>
/// One seeded run: a production cluster takes writes and locks while a random subset of faults happens, and an operator restores and verifies.
/// A restore must give exactly the model's state or be refused, and it may be refused only if a fault explains that.
/// </summary>
internal sealed class BackupRun
{
    private const int Steps = 50;

    private readonly SharedDisk _archive = new();
    private readonly Dictionary<string, ModelCluster> _writers = [];
    private readonly List<ModelCluster> _productions = [];
    private readonly Random _random;
    private readonly ArchiveOptions _pace;
    private readonly Action[] _faults;
    private DateTimeOffset _archivedSince;
    private bool _hasLostObjects;
    private bool _hasDamagedContent;
    private bool _wasAway;
    private bool _hadWrongClock;

    public BackupRun(int seed)
    {
        _random = new Random(seed);
        _pace = TestCluster.QuickPace with
        {
            StateInterval = TimeSpan.FromSeconds(15),
            ChunkBytes = 20_000,
            AuditInterval = TimeSpan.FromSeconds(4),
            CleaningInterval = TimeSpan.FromSeconds(5),
            RetryPauseMax = TimeSpan.FromSeconds(1),
            Retention = _random.Next(3) == 0 ? TimeSpan.FromSeconds(20) : TimeSpan.FromDays(30),
        };
        Action[] all = [DeleteObject, DamageObject, EmptyArchive, CutOffArchive, MoveClock, RestartLeader, Drill, StartEmpty];
        _faults = [RestoreLive, .. all.Where(_ => _random.Next(5) < 2)];
    }

    /// <summary>What happened, for the report of a failure.</summary>
    public List<string> Trace { get; } = [];

    public int Exact { get; private set; }

    public int Refused { get; private set; }

    private ModelCluster Production => _productions[^1];

    private DateTimeOffset Now => _archive.Clock.GetUtcNow();

    private TimelineName? OwnLineage => Production.Real.Elect().Member.ArchiveWriter!.Lineage;

    public void Run()
    {
        StartEmpty();
        Action[] work = [Write, Write, Write, () => Production.ToggleLock(), () => Production.Real.Wait(3), () => Restore(RandomPoint())];
        for (int i = 0; i < Steps; i++)
        {
            Action step = Pick(_random.Next(5) == 0 ? _faults : work);
            Trace.Add($"{Now:mm:ss.f} revision {Production.Current.Revision}: {step.Method.Name}");
            step();
            Production.Real.Tick(_random.Next(8));
        }

        // The leader repairs whatever a listing can find.
        _archive.IsAway = false;
        Production.Real.Wait(12);
        Production.CheckFences();
        ModelState? newest = Restore(ArchivePoint.End with { Lineage = OwnLineage });
        Assert.True(newest == Production.Current || (newest is null && _hasDamagedContent), "the newest state cannot be restored");
        Verify();
    }

    public IEnumerable<string> Objects() => _archive.Objects();

    private T Pick<T>(IReadOnlyList<T> among) => among[_random.Next(among.Count)];

    private void Write()
    {
        if (_random.Next(5) == 0)
            Production.Delete($"k{_random.Next(6)}");
        else
            Production.Put($"k{_random.Next(6)}", $"{_random.Next()}");
    }

    private ArchivePoint RandomPoint()
    {
        ArchivePoint point = _random.Next(5) switch
        {
            0 => ArchivePoint.End,
            1 or 2 => ArchivePoint.AtRevision(Pick(Production.States).Revision + (_random.Next(8) == 0 ? 3 : 0)),
            _ => ArchivePoint.At(Now.AddSeconds(3 - _random.Next(30))),
        };
        return _random.Next(3) == 0 ? point : point with { Lineage = OwnLineage };
    }

    /// <summary>Restores a point and judges the result; null if it was refused.</summary>
    private ModelState? Restore(ArchivePoint point)
    {
        Trace.Add($"  restore {point} for {point.Lineage} in {point.Timeline}");
        RestoredPoint restored;
        MvccStore store;
        try
        {
            (restored, store) = _archive.Restore(point);
        }
        catch (Exception e) when (e.GetType() == typeof(IOException) || e is InvalidDataException)
        {
            Refused++;
            Trace.Add($"  refused: {e.Message}");
            Assert.False(MustHave(point), "refused without a fault");
            return null;
        }

        Trace.Add($"  {restored}");
        ModelCluster source = _writers.GetValueOrDefault(restored.Timeline.ToString(), Production);
        ModelState state = source.States.Single(s => s.Revision == restored.Revision);
        state.RequireIn(store);
        if (point.Revision != 0)
            Assert.Equal(point.Revision, state.Revision);
        else if (point.Second != 0)
            Assert.Equal(StateAt(source, point.Second).Revision, state.Revision);
        else
            Assert.InRange(state.Revision, StateAt(source, restored.Second).Revision, long.MaxValue);

        // A drill's data may come only if it is asked for by name, or the archive has nothing of the cluster that it copied.
        if (point.Timeline is null && !_hasLostObjects)
            Assert.True(MustHave(point) ? source == Production : _productions.Contains(source) || IsOrphan(source), "restored the wrong cluster");

        Exact++;
        return state;
    }

    private bool IsOrphan(ModelCluster drill) => drill.Current.Written < _archivedSince && _pace.Retention.Days == 0;

    private static ModelState StateAt(ModelCluster cluster, long second) => cluster.States.Last(s => s.Written.ToUnixTimeSeconds() < second);

    private bool MustHave(ArchivePoint point)
    {
        if (_hasLostObjects || _hasDamagedContent || _wasAway || point.Timeline is not null || (point.Lineage is null && _writers.Count > 0))
            return false;

        // A leader needs a moment to take over, and to write the state after a restore.
        DateTimeOffset settled = Now.AddSeconds(-5);
        if (point.IsEnd)
            return Production.Current.Written < settled;

        DateTimeOffset? time = point.Revision != 0 ? Production.States.Find(s => s.Revision == point.Revision)?.Written
            : _hadWrongClock ? null
            : DateTimeOffset.FromUnixTimeSeconds(point.Second);
        return time >= _archivedSince && time >= Now - _pace.Retention && time < settled;
    }

    private void Verify()
    {
        IReadOnlyList<string> problems = _archive.Verify();
        Trace.AddRange(problems);
        Assert.True(problems.Count == 0 || _hasLostObjects || _hasDamagedContent || _wasAway, "an intact archive fails its verification");
        foreach (Timeline timeline in problems.Count == 0 ? _archive.Reader().List() : [])
        {
            long revision = Pick([timeline.States[0].Revision, .. timeline.Chunks.Select(p => Math.Max(p.Revision, timeline.States[0].Revision))]);
            Assert.NotNull(Restore(ArchivePoint.AtRevision(revision) with { Timeline = timeline.Name.ToString() }));
        }
    }

    private void RestoreLive()
    {
        ArchivePoint point = RandomPoint();
        if (Restore(point) is not { } state)
            return;

        Production.RestoreLive(_archive.SnapshotAt(point), state);
        Write();
        Production.CheckFences();
    }

    /// <summary>A restored copy with the same ids writes to the same archive for a while.</summary>
    private void Drill()
    {
        ArchivePoint point = RandomPoint();
        if (_archive.IsAway || Restore(point) is not { } state)
            return;

        var drill = new ModelCluster(new TestCluster(1, archive: null, _archive.Clock, _pace));
        drill.Real.Announce();
        drill.RestoreLive(_archive.SnapshotAt(point), state);
        drill.Real[1].Stop();
        drill.Real.Archive = _archive.Open;
        drill.Real[1].Boot();
        for (int i = 0; i < 8; i++)
        {
            drill.Put("drill", $"{i}");
            drill.Real.Tick(3);
            Production.Real.Tick(3);
        }

        drill.Real[1].Stop();
        _writers.Add(drill.Real[1].Member.ArchiveWriter!.Lineage.ToString()!, drill);
    }

    /// <summary>All disks are lost, and the cluster restarts empty with the same ids.</summary>
    private void StartEmpty()
    {
        if (_productions.Count > 0)
        {
            Production.Real.Wait(3);
            foreach (string timeline in _archive.Disk.List(SharedDisk.Folder))
                _writers.TryAdd(timeline, Production);
        }

        _productions.Add(new ModelCluster(_archive.Start(Pick([1, 3]), _pace)));
        _archivedSince = Now;
    }

    private void RestartLeader()
    {
        TestMember leader = Production.Real.Elect();
        // A crash right after a restore loses the pinned state unless a follower takes over.
        if (Production.Real.Members.Count == 1)
            Production.Real.Wait(2);

        if (_random.Next(2) == 0)
            leader.Stop();
        else
            leader.Crash();

        Production.Real.Wait(3);
        leader.Boot();
        Production.Real.Announce();
        Production.Real.Wait(2);
    }

    private void MoveClock()
    {
        _hadWrongClock = true;
        if (Production.Real.Running.FirstOrDefault(m => m.Clock.Error != default) is { } wrong)
            wrong.Clock.Error = default;
        else
            Production.Real.Elect().Clock.Error = TimeSpan.FromDays(Pick([365, 40, -365]));
    }

    private void CutOffArchive() => (_archive.IsAway, _wasAway) = (!_archive.IsAway, true);

    private void EmptyArchive()
    {
        _hasLostObjects = true;
        _archive.Empty();
    }

    private void DeleteObject()
    {
        _hasLostObjects = true;
        if (_archive.Objects().ToArray() is [_, ..] objects)
            _archive.Disk.DeleteFile(Traced(Pick(objects)));
    }

    private void DamageObject()
    {
        _hasDamagedContent = true;
        if (_archive.Objects().Where(path => _archive.Disk.ReadAll(path).Length > 0).ToArray() is not [_, ..] objects)
            return;

        string victim = Traced(Pick(objects));
        byte[] content = _archive.Disk.ReadAll(victim);
        if (_random.Next(3) == 0)
            _archive.Disk.Place(victim, content[.._random.Next(content.Length)]);
        else
            _archive.Disk.FlipBits(victim, _random.Next(content.Length), (byte)(1 << _random.Next(8)));
    }

    private string Traced(string path)
    {
        Trace.Add("  " + path);
        return path;
    }
}
