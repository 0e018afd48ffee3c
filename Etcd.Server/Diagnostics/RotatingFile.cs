using System.Globalization;
using System.IO.Compression;

namespace Etcd.Server.Diagnostics;

/// <summary>
/// A log file that is renamed when it is full, from <c>etcd.log</c> to <c>etcd-2026-01-31T09-30-00.000.log</c>, and replaced by an empty
/// file. Old files are compressed and deleted as <see cref="LogRotation"/> says. One thread at a time.
/// </summary>
internal sealed class RotatingFile : ILogOutput
{
    private const string Compressed = ".gz";
    private const string TimeFormat = "yyyy-MM-ddTHH-mm-ss.fff";

    private readonly string _path;
    private readonly LogRotation _rotation;
    private readonly TimeProvider _clock;
    private readonly bool _canRotate;
    private FileStream _file;
    private Task _tidying = Task.CompletedTask;

    /// <summary>Opens the file for appending, and creates missing parent folders.</summary>
    /// <param name="path">The file.</param>
    /// <param name="rotation">When to rotate it.</param>
    /// <param name="clock">For the names and ages of old files.</param>
    public RotatingFile(string path, LogRotation rotation, TimeProvider clock)
    {
        _path = Path.GetFullPath(path);
        _rotation = rotation;
        _clock = clock;
        Directory.CreateDirectory(Folder);
        _file = LogOutput.OpenFile(_path);
        // A pipe has no length, and renaming a link such as /dev/stdout would break it.
        _canRotate = _file.CanSeek && _path is not ("/dev/stdout" or "/dev/stderr");
        CleanUpOldFiles();
    }

    private string Folder => Path.GetDirectoryName(_path)!;

    /// <inheritdoc/>
    public void Write(Microsoft.Extensions.Logging.LogLevel level, string caller, ReadOnlySpan<byte> line)
    {
        // An empty file accepts a line of any length: better an oversized file than a lost line.
        if (_canRotate && _file.Length > 0 && _file.Length + line.Length > _rotation.BytesMax)
            Rotate();

        _file.Write(line);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _file.Dispose();
        _tidying.Wait(TimeSpan.FromSeconds(1));
    }

    private void Rotate()
    {
        try
        {
            if (File.Exists(_path))
                File.Move(_path, NextBackupPath());

            FileStream full = _file;
            _file = LogOutput.OpenFile(_path);
            full.Dispose();
            CleanUpOldFiles();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Keep writing to the full file; the next line tries again.
        }
    }

    /// <summary>Two files that fill up within a millisecond need different names.</summary>
    private string NextBackupPath()
    {
        for (DateTime time = Now; ; time = time.AddMilliseconds(1))
        {
            string path = Path.Combine(Folder, Stem + time.ToString(TimeFormat, CultureInfo.InvariantCulture) + Path.GetExtension(_path));
            if (!File.Exists(path) && !File.Exists(path + Compressed))
                return path;
        }
    }

    private string Stem => Path.GetFileNameWithoutExtension(_path) + "-";

    private DateTime Now => _rotation.UsesLocalTime ? _clock.GetLocalNow().DateTime : _clock.GetUtcNow().DateTime;

    /// <summary>Runs in the background, one run at a time, so that logging does not wait for it.</summary>
    private void CleanUpOldFiles()
    {
        if (_rotation.DaysMax > 0 || _rotation.FilesMax > 0 || _rotation.Compresses)
            _tidying = _tidying.ContinueWith(_ => CleanUpOnce(), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
    }

    private void CleanUpOnce()
    {
        try
        {
            (string Path, DateTime Time)[] old = [.. OldFiles().OrderByDescending(f => f.Time)];
            DateTime first = _rotation.DaysMax > 0 ? Now.AddDays(-_rotation.DaysMax) : DateTime.MinValue;
            int kept = _rotation.FilesMax > 0 ? _rotation.FilesMax : int.MaxValue;
            for (int i = 0; i < old.Length; i++)
            {
                if (i >= kept || old[i].Time < first)
                {
                    File.Delete(old[i].Path);
                }
                else if (_rotation.Compresses && !old[i].Path.EndsWith(Compressed, StringComparison.Ordinal))
                {
                    Compress(old[i].Path);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next rotation tries again.
        }
    }

    private IEnumerable<(string Path, DateTime Time)> OldFiles()
    {
        foreach (string path in Directory.EnumerateFiles(Folder, Stem + "*"))
        {
            string name = Path.GetFileName(path);
            name = name.EndsWith(Compressed, StringComparison.Ordinal) ? name[..^Compressed.Length] : name;
            string time = name.EndsWith(Path.GetExtension(_path), StringComparison.Ordinal) ? name[Stem.Length..^Path.GetExtension(_path).Length] : "";
            if (DateTime.TryParseExact(time, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTime when))
                yield return (path, when);
        }
    }

    private static void Compress(string path)
    {
        string unfinished = path + Compressed + ".tmp";
        using (FileStream from = File.OpenRead(path))
        using (FileStream to = File.Create(unfinished))
        using (var gzip = new GZipStream(to, CompressionLevel.Optimal))
            from.CopyTo(gzip);

        File.Move(unfinished, path + Compressed, overwrite: true);
        File.Delete(path);
    }
}
