using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Node;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Archive;

/// <summary>A simulated disk with an archive that several members use, and whose power can fail.</summary>
internal sealed class SharedDisk
{
    public static readonly string Folder = Path.GetFullPath("/archive");
    private const string Snapshot = "/restored.db";

    public SimDisk Disk { get; set; } = new();

    /// <summary>The right time, for all clusters and readers.</summary>
    public FakeTimeProvider Clock { get; } = TestCluster.NewClock();

    /// <summary>The start of the current second.</summary>
    public ArchivePoint Now => ArchivePoint.At(Clock.GetUtcNow());

    public bool IsMountPoint { get; set; }

    /// <summary>Whether no member reaches it.</summary>
    public bool IsAway { get; set; }

    /// <summary>Called with the name of each object that a member writes.</summary>
    public Action<string>? Writing { get; set; }

    /// <summary>Called with the name of each object that a member deletes.</summary>
    public Action<string>? Deleting { get; set; }

    /// <summary>Opens the archive for a member. It finds the disk again after a power failure.</summary>
    public IArchiveTarget Open(MemberId member) => new Remote(this, member.ToString());

    /// <summary>Starts an empty cluster, and lets it write its first state. All have the same ids.</summary>
    public TestCluster Start(int members = 1, ArchiveOptions? pace = null)
    {
        Clock.Advance(TimeSpan.FromMilliseconds(100));
        var cluster = new TestCluster(members, Open, Clock, pace);
        cluster.Announce();
        cluster.Wait(2);
        return cluster;
    }

    /// <summary>The full paths of all objects, in ordinal order.</summary>
    public IEnumerable<string> Objects() => Objects(Folder);

    private IEnumerable<string> Objects(string path) =>
        Disk.DirectoryExists(path) ? Disk.List(path).SelectMany(name => Objects($"{path}/{name}")) : Disk.FileExists(path) ? [path] : [];

    /// <summary>Deletes everything but the root.</summary>
    public void Empty()
    {
        Disk.DeleteTree(Folder);
        Disk.CreateDirectory(Folder);
    }

    /// <summary>The problems that a verification finds.</summary>
    public IReadOnlyList<string> Verify() => Reader().Verify(null, "/", static _ => { });

    /// <summary>The revision that a restore gives.</summary>
    public long RevisionAt(ArchivePoint point) => Restore(point).Store.CurrentRevision;

    /// <summary>The message of a restore that must fail.</summary>
    public string Refusal(ArchivePoint point)
    {
        Exception? refusal = Record.Exception(() => Restore(point));
        Assert.True(refusal is IOException or InvalidDataException, $"{point} was not refused: {refusal}");
        return refusal.Message;
    }

    /// <summary>Makes a snapshot of a point.</summary>
    public byte[] SnapshotAt(ArchivePoint point)
    {
        var files = new SimDisk();
        Reader(files).Save(point, Snapshot);
        return files.ReadAll(Snapshot);
    }

    /// <summary>Restores a point.</summary>
    public (RestoredPoint Point, MvccStore Store) Restore(ArchivePoint point)
    {
        var files = new SimDisk();
        RestoredPoint restored = Reader(files).Save(point, Snapshot);
        Assert.Equal([Snapshot[1..]], files.List("/"));
        return (restored, RestoredStore.Load(files, Snapshot));
    }

    public ArchiveReader Reader(SimDisk? files = null) =>
        new(new DirectoryArchiveTarget(Disk, Folder, "reader"), files ?? new SimDisk(), Clock, static work => work());

    private sealed class Remote(SharedDisk place, string user) : IArchiveTarget
    {
        private SimDisk? _disk;
        private DirectoryArchiveTarget? _target;

        private DirectoryArchiveTarget Target
        {
            get
            {
                if (_disk != place.Disk)
                    _target = new DirectoryArchiveTarget(_disk = place.Disk, Folder, user);

                return _target!;
            }
        }

        public IReadOnlyList<string> List(string folder) => Run(() => Target.List(folder));

        public ArchiveRoot FindRoot() => Run(() => place.IsMountPoint ? ArchiveRoot.MountPoint : Target.FindRoot());

        public void CreateRoot() => Run(() =>
        {
            Target.CreateRoot();
            return true;
        });

        public byte[]? Read(string name) => Run(() => Target.Read(name));

        public void Write(string name, ReadOnlyMemory<byte> content) => Run(() =>
        {
            place.Writing?.Invoke(name);
            Target.Write(name, content);
            return true;
        });

        public void Delete(string name) => Run(() =>
        {
            place.Deleting?.Invoke(name);
            Target.Delete(name);
            return true;
        });

        public void Dispose()
        {
        }

        /// <summary>To the members, a machine without power is one that does not answer.</summary>
        private T Run<T>(Func<T> call)
        {
            if (place.IsAway)
                throw new IOException("no answer");

            try
            {
                return call();
            }
            catch (SimulatedCrashException e)
            {
                throw new IOException("no answer", e);
            }
        }
    }
}
