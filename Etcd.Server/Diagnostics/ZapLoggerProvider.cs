using System.Buffers;
using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Etcd.Server.Hosting.SocketThread;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Diagnostics;

/// <summary>
/// Log lines in the format that etcd's users and tools expect: one JSON object per line with <c>level</c>, <c>ts</c> (UTC, microseconds),
/// <c>caller</c> and <c>msg</c>, then the values by name; or the same as tab-separated text. The message is the constant template, so that it can be
/// searched for. Thread safe: lines never interleave.
/// </summary>
internal sealed class ZapLoggerProvider : ILoggerProvider
{
    private const int WaitingMax = 1024;

    private readonly ConcurrentDictionary<string, ILogger> _loggers = new(StringComparer.Ordinal);
    private readonly IReadOnlyList<ILogOutput> _outputs;
    private readonly LogFormat _format;
    private readonly TimeProvider _clock;
    private readonly Lock _gate = new();
    private readonly ConcurrentQueue<Line> _waiting = new();
    private int _isDrainQueued;

    /// <summary>Writes to the given outputs.</summary>
    /// <param name="outputs">"default" and "stderr", "stdout", "systemd/journal", or paths of files to append to.</param>
    /// <param name="format">JSON or text.</param>
    /// <param name="clock">For the timestamps.</param>
    /// <param name="rotation">When to rotate a file; null for never.</param>
    /// <exception cref="IOException">An output cannot be opened; the message names it.</exception>
    public ZapLoggerProvider(IReadOnlyList<string> outputs, LogFormat format, TimeProvider clock, LogRotation? rotation = null)
    {
        _outputs = [.. outputs.Select(output => LogOutput.Open(output, rotation, clock))];
        _format = format;
        _clock = clock;
    }

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName) => _loggers.GetOrAdd(categoryName, name => new ZapLogger(this, Caller(name)));

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            Drain();
            foreach (ILogOutput output in _outputs)
                output.Dispose();
        }
    }

    /// <summary>Etcd.Server.EtcdMember becomes server/EtcdMember.cs, the form of Go's callers.</summary>
    private static string Caller(string category)
    {
        string[] parts = category.Split('.');
        return parts.Length < 2 ? category : $"{parts[^2].ToLowerInvariant()}/{parts[^1]}.cs";
    }

    private static string LevelName(LogLevel level) => level switch
    {
        LogLevel.Trace or LogLevel.Debug => "debug",
        LogLevel.Information => "info",
        LogLevel.Warning => "warn",
        LogLevel.Error => "error",
        _ => "fatal",
    };

    private void Write(LogLevel level, string caller, string message, IReadOnlyList<KeyValuePair<string, object?>>? values, Exception? exception)
    {
        string time = _clock.GetUtcNow().ToString("yyyy-MM-ddTHH:mm:ss.ffffffZ", CultureInfo.InvariantCulture);
        var line = new ArrayBufferWriter<byte>(256);
        if (_format == LogFormat.Json)
        {
            WriteJson(line, time, level, caller, message, values, exception);
        }
        else
        {
            WriteText(line, time, level, caller, message, values, exception);
        }

        line.Write("\n"u8);
        _waiting.Enqueue(new Line(level, caller, line.WrittenMemory));
        // An output may block, and these threads are needed elsewhere. They wait only if the pool cannot keep up: no line is dropped.
        if (!(Trampoline.IsRunning || ReceiveScheduler.IsOnSocketThread) || _waiting.Count > WaitingMax)
            Drain();
        else if (Interlocked.Exchange(ref _isDrainQueued, 1) == 0)
            ThreadPool.UnsafeQueueUserWorkItem(static provider => provider.Drain(), this, preferLocal: false);
    }

    private void Drain()
    {
        lock (_gate)
        {
            Interlocked.Exchange(ref _isDrainQueued, 0);
            // Later lines bring their own call, and must not keep this thread.
            for (int left = _waiting.Count; left > 0 && _waiting.TryDequeue(out Line line); left--)
            {
                foreach (ILogOutput output in _outputs)
                {
                    try
                    {
                        output.Write(line.Level, line.Caller, line.Bytes.Span);
                    }
                    catch (Exception e) when (e is IOException or UnauthorizedAccessException or ObjectDisposedException)
                    {
                        // The reader of the log is gone, or the program is ending. The member continues; there is nowhere left to report it.
                    }
                }
            }
        }
    }

    private static void WriteJson(
        ArrayBufferWriter<byte> to,
        string time,
        LogLevel level,
        string caller,
        string message,
        IReadOnlyList<KeyValuePair<string, object?>>? values,
        Exception? exception)
    {
        using var json = new Utf8JsonWriter(to, new JsonWriterOptions { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
        json.WriteStartObject();
        json.WriteString("level", LevelName(level));
        json.WriteString("ts", time);
        json.WriteString("caller", caller);
        json.WriteString("msg", message);
        foreach ((string name, object? value) in Fields(values))
        {
            json.WritePropertyName(name);
            WriteValue(json, value);
        }

        if (exception is not null)
        {
            json.WriteString("error", exception.Message);
            json.WriteString("errorVerbose", exception.ToString());
        }

        json.WriteEndObject();
    }

    private static void WriteValue(Utf8JsonWriter json, object? value)
    {
        switch (value)
        {
            case null:
                json.WriteNullValue();
                break;
            case bool flag:
                json.WriteBooleanValue(flag);
                break;
            case int or long or short or byte or uint or ulong:
                json.WriteRawValue(Convert.ToString(value, CultureInfo.InvariantCulture)!);
                break;
            case double number when double.IsFinite(number):
                json.WriteNumberValue(number);
                break;
            case IEnumerable<string> list:
                json.WriteStartArray();
                foreach (string item in list)
                    json.WriteStringValue(item);

                json.WriteEndArray();
                break;
            default:
                json.WriteStringValue(Convert.ToString(value, CultureInfo.InvariantCulture));
                break;
        }
    }

    private static void WriteText(
        ArrayBufferWriter<byte> to,
        string time,
        LogLevel level,
        string caller,
        string message,
        IReadOnlyList<KeyValuePair<string, object?>>? values,
        Exception? exception)
    {
        var text = new StringBuilder();
        text.Append(time).Append('\t').Append(LevelName(level)).Append('\t').Append(caller).Append('\t').Append(message);
        string separator = "\t";
        foreach ((string name, object? value) in Fields(values))
        {
            string shown = value is IEnumerable<string> list ? string.Join(',', list) : Convert.ToString(value, CultureInfo.InvariantCulture) ?? "";
            text.Append(separator).Append(name).Append('=').Append(shown);
            separator = " ";
        }

        if (exception is not null)
            text.Append(separator).Append("error=").Append(exception);

        to.Write(Encoding.UTF8.GetBytes(text.ToString()));
    }

    private static IEnumerable<KeyValuePair<string, object?>> Fields(IReadOnlyList<KeyValuePair<string, object?>>? values) =>
        values?.Where(v => v.Key != "{OriginalFormat}").Select(v => new KeyValuePair<string, object?>(FieldName(v.Key), v.Value)) ?? [];

    /// <summary>localMemberId becomes local-member-id, as etcd names its values.</summary>
    internal static string FieldName(string name)
    {
        var text = new StringBuilder(name.Length + 4);
        foreach (char c in name)
        {
            if (char.IsAsciiLetterUpper(c))
            {
                text.Append(text.Length > 0 ? "-" : "").Append(char.ToLowerInvariant(c));
            }
            else
            {
                text.Append(c);
            }
        }

        return text.ToString();
    }

    private readonly record struct Line(LogLevel Level, string Caller, ReadOnlyMemory<byte> Bytes);

    private sealed class ZapLogger(ZapLoggerProvider provider, string caller) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        // The factory's filter has already decided.
        public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            provider.Write(
                logLevel, caller, formatter(state, exception), state as IReadOnlyList<KeyValuePair<string, object?>>, exception);
    }
}
