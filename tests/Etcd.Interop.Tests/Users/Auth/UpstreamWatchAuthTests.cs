using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Users;

/// <summary>
/// Goal: a watch of etcd's own client gets every event while its user has access, and ends when that is revoked. Like Kubernetes, one of the
/// users has a certificate. Method: the original etcdctl.
/// </summary>
[Needs("etcd")]
public sealed class UpstreamWatchAuthTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("alice")]
    [InlineData("stranger", "--user=alice:pw")]
    public async Task A_watch_outlasts_auth_changes_until_its_role_is_revoked(string commonName, params string[] user)
    {
        await using var cluster = new DiagnosedCluster(1) { Input = "pw\n" };
        using var authority = new LongLivedTestCa(cluster.Folder);
        (string file, string key) = authority.Issue("server", days: 100);
        cluster[0].Scheme = "https";
        cluster[0].Flags = [.. cluster[0].Flags, $"--cert-file={file}", $"--key-file={key}", $"--trusted-ca-file={authority.File}", "--client-cert-auth"];
        cluster.Credentials = CertificateOf("root");
        await cluster.StartAsync();
        await using var watch = CapturedProcess.Start(
            RealEtcd.Ctl, [$"--endpoints={cluster[0].Url}", .. CertificateOf(commonName), .. user, "watch", "k", "--rev=1"]);
        string[] changes =
        [
            "user add root:pw", "user grant-role root root", "user add alice:pw", "role add app", "role grant-permission app read k",
            "user grant-role alice app", "auth enable", "role grant-permission app write other", "user passwd alice --interactive=false",
        ];
        foreach (string change in changes)
        {
            await cluster.FollowAsync($"etcdctl {change}", $"etcdctl put k 'after {change}'");
            await watch.WaitForLineAsync($"after {change}", Cancel);
        }

        await cluster.FollowAsync("etcdctl user revoke-role alice app", "etcdctl put k 'after the revocation'");

        await watch.WaitForExitAsync(Cancel).WaitAsync(Patience, Cancel);
        Assert.Equal(changes.Select(static change => $"after {change}"), watch.Lines.Where(static line => line.StartsWith("after", StringComparison.Ordinal)));

        string[] CertificateOf(string name) => authority.Issue(name, days: 100) is var (cert, secret) ? [$"--cacert={authority.File}", $"--cert={cert}", $"--key={secret}"] : [];
    }
}
