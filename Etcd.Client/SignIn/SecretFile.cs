using System.Diagnostics;

namespace Etcd.Client;

/// <summary>
/// A file with a password or a token. It is opened for each read, so it may be replaced, as may a symbolic link in its path.
/// </summary>
/// <param name="path">The file.</param>
/// <param name="charsMax">The maximum number of characters to read, in case the path names the wrong file.</param>
internal sealed class SecretFile(string path, int charsMax)
{
    /// <summary>How long a file may be missing or empty while it is rewritten.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50);

    public async ValueTask<Content> ReadAsync(TimeSpan patience, CancellationToken cancellation)
    {
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            Content content = await Task.Run(Read, cancellation).WaitAsync(cancellation).ConfigureAwait(false);
            if (content.Secret is not null || Stopwatch.GetElapsedTime(began) >= patience)
                return content;
            await Task.Delay(Poll, cancellation).ConfigureAwait(false);
        }
    }

    private Content Read()
    {
        try
        {
            using var reader = new StreamReader(new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));
            Span<char> text = new char[charsMax];
            int length = reader.ReadBlock(text);
            text = text[..length].TrimEnd("\r\n");
            string? problem = length == charsMax ? "is too long"
                : text.IsEmpty ? "is empty"
                : text.ContainsAny('\0', '\uFFFD') ? "is neither UTF-8 nor UTF-16 with a byte order mark"
                : null;
            return new Content(problem is null ? text.ToString() : null, problem);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new Content(null, e is FileNotFoundException or DirectoryNotFoundException ? "does not exist"
                : Directory.Exists(path) ? "is a directory"
                : $"cannot be read: {e.Message.TrimEnd('.')}");
        }
    }

    // Not a record, which would print the secret.
    internal readonly struct Content(string? secret, string? problem)
    {
        public string? Secret => secret;

        public string? Problem => problem;
    }
}
