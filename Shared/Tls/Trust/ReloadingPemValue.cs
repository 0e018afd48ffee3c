using System.Security.Cryptography;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tls.Trust;

/// <summary>
/// A value parsed from PEM files that may be replaced at any time. Each use compares the files' contents: timestamps miss a symbolic link with a new
/// target, which is how Kubernetes updates a Secret. The value stays the same object while the files are unchanged. Thread-safe.
/// </summary>
/// <param name="files">The paths. A pipe, such as bash's &lt;(...), is read only once.</param>
/// <param name="parse">Parses their contents, or throws <see cref="CryptographicException"/>.</param>
/// <param name="onStale">Called when <see cref="Current"/> falls back to the previous value; once for each cause.</param>
internal sealed class ReloadingPemValue<T>(string[] files, Func<string[], T> parse, Action<Exception>? onStale = null)
    where T : class
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, string> _pipes = [];
    private string[] _contents = [];
    private volatile T? _value;
    private string? _failure;

    /// <summary>The value of the files or, while they are unusable, the previous one. Throws if there is none.</summary>
    public T Current
    {
        get
        {
            try
            {
                T value = Read();
                Volatile.Write(ref _failure, null);
                return value;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException && _value is { } previous)
            {
                if (Interlocked.Exchange(ref _failure, e.Message) != e.Message)
                    onStale?.Invoke(e);

                return previous;
            }
        }
    }

    /// <summary>The value of the files. Throws if they are unusable.</summary>
    public T Read()
    {
        lock (_gate)
        {
            string[] contents = Array.ConvertAll(files, ReadFile);
            if (_value is not null && contents.AsSpan().SequenceEqual(_contents))
                return _value;

            // Parsers skip a truncated block. That is tolerable at the start, as in etcd, but must not replace a complete file.
            if (_value is not null && Array.FindIndex(contents, IsTruncated) is >= 0 and var index)
                throw new CryptographicException($"{files[index]} ends in an incomplete PEM block");

            (_value, _contents) = (parse(contents), contents);
            return _value;
        }
    }

    /// <summary>Reads the files now, so that a mistake fails the start instead of the first connection.</summary>
    public ReloadingPemValue<T> Checked()
    {
        Read();
        return this;
    }

    private static bool IsTruncated(string pem) =>
        pem.LastIndexOf("-----BEGIN", StringComparison.Ordinal) is >= 0 and var last && !PemEncoding.TryFind(pem.AsSpan(last), out _);

    private string ReadFile(string file)
    {
        if (_pipes.TryGetValue(file, out string? content))
            return content;

        // On Windows, a stricter share mode would make a concurrent renewal fail.
        using var stream = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        content = TextInput.DecodePem(TextInput.ReadFile(stream));
        if (!stream.CanSeek)
            _pipes[file] = content;

        return content;
    }
}
