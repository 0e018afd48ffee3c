using System.Diagnostics;
using Etcd.Server.Primitives;

namespace Etcd.Client;

/// <summary>
/// A file with a password or a token. It is opened for each read, so it may be replaced, as may a symbolic link in its path.
/// </summary>
/// <param name="path">The file.</param>
/// <param name="bytesMax">The maximum number of bytes to read, in case the path names the wrong file.</param>
internal sealed class SecretFile(string path, int bytesMax)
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
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            byte[] bytes = new byte[bytesMax];
            int length = file.ReadAtLeast(bytes, bytesMax, throwOnEndOfStream: false);
            string? text = TextInput.Decode(bytes.AsSpan(0, length))?.TrimEnd('\r', '\n');
            string? problem = length == bytesMax ? "is too long"
                : text is null || text.Contains('\0', StringComparison.Ordinal) ? TextInput.Refusal
                : text.Length == 0 ? "is empty"
                : null;
            return new Content(problem is null ? text : null, problem);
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
