using System.Diagnostics;
using Etcd.Protocol.Errors;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// Signs in with a file's current password, or else with the last one that worked: the file may change before the cluster does.
/// One caller at a time (<see cref="TokenSource"/>).
/// </summary>
/// <param name="path">The file. It is opened for each read, so it may be replaced, as may a symbolic link in its path.</param>
/// <param name="authenticate">Exchanges a password for a token.</param>
/// <param name="log">The logger.</param>
internal sealed class PasswordFileSignIn(string path, Func<string, CancellationToken, ValueTask<string?>> authenticate, ILogger log)
{
    // Servers accept 72 bytes. This only bounds the cost of a wrong path.
    private const int CharsMax = 1024;

    // A file may be missing or empty while it is rewritten.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50);

    private string? _accepted;
    private string? _reported;

    public async ValueTask<string?> SignInAsync(CancellationToken cancellation)
    {
        Content first = await ReadAsync(TimeSpan.Zero, cancellation).ConfigureAwait(false);
        (string Password, EtcdException Error)? refused = null;
        foreach (string password in new[] { first.Password, _accepted }.OfType<string>().Distinct())
        {
            try
            {
                return await UseAsync(password, first, cancellation).ConfigureAwait(false);
            }
            catch (EtcdException e) when (e.ErrorId == EtcdErrorId.AuthFailed)
            {
                refused = (password, e);
            }
        }

        // The file may have changed meanwhile, or the cluster may have switched passwords between the two attempts.
        Content again = await ReadAsync(Grace, cancellation).ConfigureAwait(false);
        if (again.Password is null)
            throw ErrorMapper.Make(new Failure { Message = $"The password file {path} {again.Problem}.", Code = StatusCode.Unauthenticated });
        if (again.Password == refused?.Password)
            throw refused.Value.Error;
        return await UseAsync(again.Password, again, cancellation).ConfigureAwait(false);
    }

    private async ValueTask<string?> UseAsync(string password, Content file, CancellationToken cancellation)
    {
        string? token = await authenticate(password, cancellation).ConfigureAwait(false);
        string? problem = password == file.Password ? null : file.Problem ?? "has a password that the cluster refuses";
        if (problem is not null && problem != _reported)
            ClientLog.PasswordFileNotUsed(log, path, problem);
        (_accepted, _reported) = (password, problem);
        return token;
    }

    private async ValueTask<Content> ReadAsync(TimeSpan patience, CancellationToken cancellation)
    {
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            Content content = await Task.Run(Read, cancellation).WaitAsync(cancellation).ConfigureAwait(false);
            if (content.Password is not null || Stopwatch.GetElapsedTime(began) >= patience)
                return content;
            await Task.Delay(Poll, cancellation).ConfigureAwait(false);
        }
    }

    private Content Read()
    {
        try
        {
            using var reader = new StreamReader(new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));
            Span<char> text = stackalloc char[CharsMax];
            int length = reader.ReadBlock(text);
            text = text[..length].TrimEnd("\r\n");
            string? problem = length == CharsMax ? "is too long"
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

    // Not a record, which would print the password.
    private readonly struct Content(string? password, string? problem)
    {
        public string? Password => password;

        public string? Problem => problem;
    }
}
