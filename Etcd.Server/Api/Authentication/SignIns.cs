using System.Collections.Concurrent;
using System.Text;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Usagepb;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Audit;
using Etcd.Server.Api.Provisioning;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Tokens;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Api.Authentication;

/// <summary>Checks the passwords of sign-ins. It reports failures, and the use of passwords that are being replaced. Thread-safe.</summary>
internal sealed class SignIns(ApiContext api, PasswordHasher passwords, ILogger<SignIns> log)
{
    // Prefixes the simple tokens issued for a rotation's new password, so that every member can tell them from those of the previous one.
    private const string NewPasswordMark = "new-";

    private readonly SignInThrottle _throttle = new(TimeProvider.System);
    private readonly ConcurrentDictionary<string, (ulong Revision, DateTimeOffset Time, string Address)> _withPrevious = new(StringComparer.Ordinal);

    /// <summary>Returns the auth revision at which the password was valid, and the secret part of a simple token.</summary>
    public Task<(ulong Revision, string TokenPrefix)> CheckAsync(AuthenticateRequest request, ServerCallContext call)
    {
        if (!api.Auth.IsEnabled)
            throw EtcdErrors.AuthNotEnabled.ToException();

        ConnectionInfo client = call.GetHttpContext().Connection;
        string address = AuditLogger.AddressOf(client);
        // An unknown name may be a password that was typed into the wrong field.
        string name = api.Auth.Current.Users.ContainsKey(request.Name) ? request.Name : "";
        return _throttle.RunAsync(ConnectionScope.NameOf(client.RemoteIpAddress), client.RemotePort, name, async rank =>
        {
            try
            {
                return await CompareAsync(request, address, rank, call.CancellationToken);
            }
            catch (Exception e) when (e is EtcdErrorException or OperationCanceledException)
            {
                api.Metrics.SignInFailures.Add();
                AuthLogMessages.SignInRefused(log, name, address, (e as EtcdErrorException)?.Error.Text ?? "context canceled");
                throw;
            }
        }, call.CancellationToken);
    }

    /// <summary>The users that have two passwords, and when this member last saw the previous one.</summary>
    public IEnumerable<PasswordOverlap> Overlaps()
    {
        AuthSnapshot now = api.Auth.Current;
        foreach (AuthUser user in now.Users.Values.Where(user => ManagedUserRecord.NewHashesOf(now, user).Any()))
        {
            var overlap = new PasswordOverlap { User = user.Name };
            if (_withPrevious.TryGetValue(user.Name, out (ulong Revision, DateTimeOffset Time, string Address) last) && last.Revision >= user.PasswordRevision)
                (overlap.LastSignIn, overlap.Address) = (last.Time.ToUnixTimeSeconds(), last.Address);

            TimeSpan? idle = (api.Auth.TokenProvider as SimpleTokens)?.IdleTimeOf(user.Name, static token => !token.StartsWith(NewPasswordMark, StringComparison.Ordinal));
            overlap.LastTokenUse = (api.Clock.GetUtcNow() - idle)?.ToUnixTimeSeconds() ?? 0;
            yield return overlap;
        }
    }

    private async Task<(ulong, string)> CompareAsync(AuthenticateRequest request, string address, Func<IComparable> rank, CancellationToken cancellation)
    {
        AuthSnapshot now = api.Auth.Current;
        if (!now.Users.TryGetValue(request.Name, out AuthUser? user))
            throw EtcdErrors.AuthFailed.ToException();

        if (user.NoPassword == true)
            throw EtcdErrors.NoPasswordUser.ToException();

        string[] hashes = [Encoding.ASCII.GetString(user.PasswordHash), .. ManagedUserRecord.NewHashesOf(now, user)];
        int matched = await passwords.FindAsync(hashes, request.Password, rank, cancellation);
        if (matched < 0)
            throw EtcdErrors.AuthFailed.ToException();

        if (matched == 0 && hashes.Length > 1)
            _withPrevious[user.Name] = (now.Revision, api.Clock.GetUtcNow(), address);

        string prefix = api.Auth.TokenProvider.NewPrefix();
        return (now.Revision, matched > 0 && prefix.Length > 0 ? NewPasswordMark + prefix : prefix);
    }
}
