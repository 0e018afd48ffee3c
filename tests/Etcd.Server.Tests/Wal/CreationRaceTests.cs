using Etcd.Server.Wal;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Wal;

/// <summary>Two members start on one new directory. The second runs during a sync of the first.</summary>
public sealed class CreationRaceTests : WalTest
{
    [Theory]
    [InlineData("member")]
    [InlineData(".wal.tmp")]
    public void Only_one_creates_the_log(string synced)
    {
        List<Exception?> outcomes = [];
        Action? second = null;
        var disk = new SimDisk(new SimDiskOptions
        {
            Syncing = path =>
            {
                if (path.EndsWith(synced, StringComparison.Ordinal))
                    Interlocked.Exchange(ref second, null)?.Invoke();
            },
        });
        void Start() => outcomes.Add(Record.Exception(() => Create(disk).Dispose()));
        second = Start;
        Start();

        Assert.Single(outcomes, static failure => failure is null);
        Assert.Single(outcomes, static failure => failure is WalException);
    }
}
