using Etcd.Protocol.Errors;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// Signs in with a file's current password, or else with the last one that worked: the file may change before the cluster does.
/// One caller at a time (<see cref="TokenSource"/>).
/// </summary>
/// <param name="path">The file.</param>
/// <param name="authenticate">Exchanges a password for a token.</param>
/// <param name="log">The logger.</param>
internal sealed class PasswordFileSignIn(string path, Func<string, CancellationToken, ValueTask<string?>> authenticate, ILogger log)
{
    // A generous limit: servers accept passwords of up to 72 bytes.
    private readonly SecretFile _file = new(path, bytesMax: 4096);
    private string? _accepted;
    private string? _reported;

    public async ValueTask<string?> SignInAsync(CancellationToken cancellation)
    {
        SecretFile.Content first = await _file.ReadAsync(TimeSpan.Zero, cancellation).ConfigureAwait(false);
        (string Password, EtcdException Error)? refused = null;
        foreach (string password in new[] { first.Secret, _accepted }.OfType<string>().Distinct())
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
        SecretFile.Content again = await _file.ReadAsync(SecretFile.Grace, cancellation).ConfigureAwait(false);
        if (again.Secret is null)
            throw ErrorMapper.Make(new Failure { Message = $"The password file {path} {again.Problem}.", Code = StatusCode.Unauthenticated });
        if (again.Secret == refused?.Password)
            throw refused.Value.Error;
        return await UseAsync(again.Secret, again, cancellation).ConfigureAwait(false);
    }

    private async ValueTask<string?> UseAsync(string password, SecretFile.Content file, CancellationToken cancellation)
    {
        string? token = await authenticate(password, cancellation).ConfigureAwait(false);
        string? problem = password == file.Secret ? null : file.Problem ?? "has a password that the cluster refuses";
        if (problem is not null && problem != _reported)
            ClientLog.PasswordFileNotUsed(log, path, problem);
        (_accepted, _reported) = (password, problem);
        return token;
    }
}
