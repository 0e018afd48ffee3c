using Etcd.Bench.Load;
using Etcd.Server.Io;
using Etcd.Server.Io.Os;

namespace Etcd.Bench.Profile.Bare;

/// <summary>Writes and syncs records of a put's size into a file that is filled with zeros, and does nothing else.</summary>
internal static class BareSync
{
    private const int RecordBytes = 350;
    private const int Records = 200;

    /// <summary>The processor time of one, with the wake-up after its pause.</summary>
    public static double Microseconds(string folder, TimeSpan pause)
    {
        using IDataFile file = OsFileSystem.Instance.Open(Path.Combine(folder, "bare-sync"), FileOpenMode.CreateOrTruncate);
        file.WriteAt(new byte[Records * RecordBytes], 0);
        file.FullSync();
        byte[] record = [.. Enumerable.Repeat((byte)1, RecordBytes)];
        TimeSpan before = CpuClock.OfThisThread;
        for (int i = 0; i < Records; i++)
        {
            file.WriteAt(record, i * RecordBytes);
            file.DataSync();
            if (pause > TimeSpan.Zero)
                Thread.Sleep(pause);
        }

        return (CpuClock.OfThisThread - before).TotalMicroseconds / Records;
    }
}
