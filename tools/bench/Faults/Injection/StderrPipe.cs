using System.Diagnostics;
using System.Runtime.InteropServices;
using Etcd.Bench.Load;
using Microsoft.Win32.SafeHandles;

namespace Etcd.Bench.Faults.Injection;

/// <summary>Copies a process's redirected stderr to a file, like a log collector that can be made to hang.</summary>
internal sealed partial class StderrPipe : IDisposable
{
    private const int WriteOnly = 1;
    private const int NonBlocking = 0x800;
    private const int CloseOnExec = 0x80000;

    private readonly ManualResetEventSlim _reading = new(initialState: true);
    private readonly int _processId;
    private readonly Thread _thread;

    public StderrPipe(Process process, string logFile)
    {
        _processId = process.Id;
        Stream pipe = process.StandardError.BaseStream;
        _thread = new Thread(() => Copy(pipe, logFile)) { IsBackground = true, Name = "stderr reader" };
        _thread.Start();
    }

    /// <summary>Whether a thread of the process is waiting for room in a pipe.</summary>
    public bool HasBlockedWriter => Directory.EnumerateDirectories($"/proc/{_processId}/task").Any(IsInPipeWrite);

    /// <summary>Stops reading and fills the pipe with spaces, so that the fault starts now, however little the server logs.</summary>
    public void Block()
    {
        _reading.Reset();
        // Opening the pipe again keeps O_NONBLOCK away from the server's own descriptor.
        using var pipe = new SafeFileHandle(Open($"/proc/{_processId}/fd/2", WriteOnly | NonBlocking | CloseOnExec), ownsHandle: true);
        if (pipe.IsInvalid)
            throw new LoadFailedException($"cannot open the member's stderr: {Marshal.GetLastPInvokeErrorMessage()}");
        while (Write(pipe, " "u8, 1) == 1)
        {
            // Single bytes leave no room in the pipe's last page.
        }
    }

    public void Unblock() => _reading.Set();

    /// <summary>Copies the remaining output. The process must have ended.</summary>
    public void Dispose()
    {
        Unblock();
        _thread.Join();
        _reading.Dispose();
    }

    private static bool IsInPipeWrite(string thread)
    {
        try
        {
            return File.ReadAllText($"{thread}/wchan").Contains("pipe_write", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            // The thread has ended.
            return false;
        }
    }

    private void Copy(Stream pipe, string logFile)
    {
        using Stream source = pipe;
        using var file = new FileStream(logFile, FileMode.Append, FileAccess.Write, FileShare.Read, bufferSize: 0);
        byte[] buffer = new byte[1024];
        while (source.Read(buffer) is > 0 and int count)
        {
            file.Write(buffer, 0, count);
            _reading.Wait();
        }
    }

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(SafeFileHandle handle, ReadOnlySpan<byte> bytes, nuint count);
}
