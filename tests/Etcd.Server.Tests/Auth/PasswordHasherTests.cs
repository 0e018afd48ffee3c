using System.Text;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Auth;

namespace Etcd.Server.Tests.Auth;

/// <summary>Goal: logins that share a bcrypt check do not share a cancellation. Method: other checks keep the shared one queued.</summary>
public sealed class PasswordHasherTests
{
    private const int Cost = 9;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_cancelled_login_does_not_fail_those_that_wait_for_its_check()
    {
        var hasher = new PasswordHasher(Cost);
        using var gone = new CancellationTokenSource();
        string hash = Encoding.ASCII.GetString(PasswordHash.Make("pw", Cost));
        async Task<bool> CheckAsync(string password, CancellationToken cancellation) => await hasher.FindAsync([hash], password, static () => 0, cancellation) == 0;
        Task<bool>[] wrong = [.. Enumerable.Range(0, Math.Min(Environment.ProcessorCount, 64)).Select(i => CheckAsync($"{i}", Cancel))];

        _ = CheckAsync("pw", gone.Token);
        Task<bool>[] waiting = [.. Enumerable.Range(0, 300).Select(_ => CheckAsync("pw", Cancel))];
        await gone.CancelAsync();

        Assert.DoesNotContain(false, await Task.WhenAll(waiting));
        Assert.DoesNotContain(true, await Task.WhenAll(wrong));
    }
}
