using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Pipes;
using System.Net.Sockets;
using System.Text;
using Etcd.Server.Diagnostics;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Tests.Diagnostics;

/// <summary>Goal: log lines get where --log-outputs says; none is lost when a file is full or the journal is not there.</summary>
public sealed class LogOutputTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));

    private string File => _folder.File("logs/etcd.log");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Full_log_file_is_rotated_with_a_timestamped_name()
    {
        using (var output = new RotatingFile(File, new LogRotation { BytesMax = 10 }, _clock))
        {
            Write(output, "first\n", "2nd\n", "third\n");
            _clock.Advance(TimeSpan.FromSeconds(1));
            Write(output, "a line that is longer than a file\n", "last\n");
        }

        Assert.Equal("last\n", System.IO.File.ReadAllText(File));
        Assert.Equal(
            [("etcd-2026-01-01T00-00-00.000.log", "first\n2nd\n"), ("etcd-2026-01-01T00-00-01.000.log", "third\n"), ("etcd-2026-01-01T00-00-01.001.log", "a line that is longer than a file\n")],
            Old().Select(path => (Path.GetFileName(path), System.IO.File.ReadAllText(path))));
    }

    [Fact]
    public async Task An_output_that_is_not_read_blocks_no_caller_and_loses_no_line_that_fits_the_queue()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "It needs a name for the end of a pipe.");
        var pipe = new AnonymousPipeServerStream(PipeDirection.In);
        using var provider = new ZapLoggerProvider([$"/proc/self/fd/{pipe.GetClientHandleAsString()}"], LogFormat.Json, _clock);
        pipe.DisposeLocalCopyOfClientHandle();
        // Closed before the provider, whose writes then fail instead of waiting.
        using var reader = new StreamReader(pipe);
        ILogger log = provider.CreateLogger("test");
        // Far more than a pipe holds.
        string[] lines = [.. Enumerable.Range(0, 1000).Select(i => $"{i} {new string('x', 1000)}")];
        CancellationToken cancel = TestContext.Current.CancellationToken;

        await Task.Run(() => Array.ForEach(lines, line => log.Log(LogLevel.Warning, default, line, null, (text, _) => text)), cancel)
            .WaitAsync(Patience, cancel);

        foreach (string line in lines)
            Assert.Contains($"\"{line}\"", await reader.ReadLineAsync(cancel).AsTask().WaitAsync(Patience, cancel), StringComparison.Ordinal);
    }

    [Fact]
    public void All_lines_are_written_by_the_end()
    {
        string path = _folder.File("etcd.log");
        using (var provider = new ZapLoggerProvider([path], LogFormat.Json, _clock))
        {
            ILogger log = provider.CreateLogger("test");
            for (int i = 0; i < 5000; i++)
                log.Log(LogLevel.Warning, default, $"line {i}", null, (text, _) => text);
        }

        Assert.Equal(Enumerable.Range(0, 5000).Select(i => $"line {i}\"}}"), System.IO.File.ReadLines(path).Select(line => line[line.IndexOf("line ", StringComparison.Ordinal)..]));
    }

    [Fact]
    public void Logging_continues_in_a_full_file_that_cannot_be_rotated()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows keeps the folder of an open file.");
        using var output = new RotatingFile(File, new LogRotation { BytesMax = 1 }, _clock);
        Write(output, "first\n");
        Directory.Delete(Path.GetDirectoryName(File)!, recursive: true);
        Write(output, "2nd\n", "third\n");
        Directory.CreateDirectory(Path.GetDirectoryName(File)!);
        Write(output, "last\n");
        Assert.Equal("last\n", System.IO.File.ReadAllText(File));
    }

    /// <summary>As logrotate's copytruncate does, or a second member with the same output.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Lines_go_to_the_end_of_a_file_that_others_empty_or_write_to(bool rotates)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Elsewhere .NET writes at its own position.");
        string path = _folder.File("etcd.log");
        using ILogOutput one = LogOutput.Open(path, rotates ? new LogRotation() : null, _clock);
        using ILogOutput other = LogOutput.Open(path, rotates ? new LogRotation() : null, _clock);
        Write(one, "an old line\n");
        new FileStream(path, FileMode.Truncate, FileAccess.Write, FileShare.ReadWrite).Dispose();
        Write(one, "1\n");
        Write(other, "2\n");
        Write(one, "3\n");
        Assert.Equal("1\n2\n3\n", System.IO.File.ReadAllText(path));
    }

    [Fact]
    public void Restart_appends_to_the_same_file()
    {
        for (int i = 0; i < 2; i++)
        {
            using var output = new RotatingFile(File, new LogRotation(), _clock);
            Write(output, $"{i}\n");
        }

        Assert.Equal("0\n1\n", System.IO.File.ReadAllText(File));
        Assert.Empty(Old());
    }

    [Fact]
    public async Task Old_files_are_compressed_and_deleted_by_number_and_age()
    {
        var rotation = new LogRotation { BytesMax = 1, FilesMax = 2, DaysMax = 3, Compresses = true };
        using (var output = new RotatingFile(File, rotation, _clock))
        {
            for (int i = 0; i < 5; i++)
            {
                _clock.Advance(TimeSpan.FromDays(1));
                Write(output, $"{i}\n");
            }
        }

        await UntilCompressedAsync(2);
        Assert.Equal(["2\n", "3\n"], Old().Select(Unzip));
        _clock.Advance(TimeSpan.FromDays(2.5));
        new RotatingFile(File, rotation, _clock).Dispose();
        await UntilCompressedAsync(1);
        Assert.Equal("3\n", Unzip(Assert.Single(Old())));
    }

    [Fact]
    public void The_journal_gets_each_line_with_its_priority()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no journal.");
        string path = _folder.File("journal");
        using var journal = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified) { ReceiveTimeout = 30_000 };
        journal.Bind(new UnixDomainSocketEndPoint(path));
        using var stderr = new MemoryStream();
        using var output = new JournalOutput(path, stderr);

        output.Write(LogLevel.Warning, "hosting/EtcdMember.cs", "{\"msg\":\"x\"}\n"u8);

        byte[] datagram = new byte[4096];
        ReadOnlySpan<byte> received = datagram.AsSpan(0, journal.Receive(datagram));
        int message = received.IndexOf("MESSAGE\n"u8);
        Assert.Contains("PRIORITY=4\n", Encoding.UTF8.GetString(received[..message]), StringComparison.Ordinal);
        Assert.Contains("PACKAGE=hosting\n", Encoding.UTF8.GetString(received[..message]), StringComparison.Ordinal);
        received = received[(message + "MESSAGE\n".Length)..];
        Assert.Equal(11, BinaryPrimitives.ReadInt64LittleEndian(received));
        Assert.Equal("{\"msg\":\"x\"}\n", Encoding.UTF8.GetString(received[sizeof(long)..]));
        Assert.Equal(0, stderr.Length);
    }

    [Fact]
    public void Lines_that_the_journal_rejects_go_to_stderr()
    {
        using var stderr = new MemoryStream();
        using var output = new JournalOutput(_folder.File("nobody"), stderr);
        output.Write(LogLevel.Information, "a/B.cs", "line\n"u8);
        Assert.EndsWith("line\n", Encoding.UTF8.GetString(stderr.ToArray()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/no/such/folder/etcd.log")]
    [InlineData("/")]
    public void An_output_that_cannot_be_opened_is_named(string path) => Assert.Contains(
        $"the log output {path} cannot be opened", Assert.Throws<IOException>(() => LogOutput.Open(path, null, _clock)).Message, StringComparison.Ordinal);

    private static void Write(ILogOutput output, params string[] lines)
    {
        foreach (string line in lines)
            output.Write(LogLevel.Information, "", Encoding.UTF8.GetBytes(line));
    }

    private static string Unzip(string path)
    {
        Assert.EndsWith(".log.gz", path, StringComparison.Ordinal);
        using var text = new StreamReader(new GZipStream(System.IO.File.OpenRead(path), CompressionMode.Decompress));
        return text.ReadToEnd();
    }

    /// <summary>Old files are looked after elsewhere, so that nobody who logs waits for it.</summary>
    private Task UntilCompressedAsync(int count) => UntilAsync(
        () => Old() is var old && old.Length == count && old.All(f => f.EndsWith(".log.gz", StringComparison.Ordinal)),
        details: () => string.Join(' ', Old()));

    private string[] Old() => [.. Directory.GetFiles(Path.GetDirectoryName(File)!, "etcd-*").Order(StringComparer.Ordinal)];
}
