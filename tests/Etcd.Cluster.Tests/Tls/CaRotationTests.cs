using System.Text.Json.Nodes;
using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Tls;

/// <summary>Goal: clients notice nothing when the issuing CA is rotated as docs/tls.md says. Method: processes.</summary>
[Collection(ClusterQueues.Main)]
public sealed class CaRotationTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    [Needs("etcd")]
    public async Task A_lock_and_a_watch_last_through_a_rotation_of_the_CA()
    {
        (MakeCaOutput old, MakeCaOutput next) = (await MakeCaOutput.CreateAsync(), await MakeCaOutput.CreateAsync());
        await using var cluster = new DiagnosedCluster(3) { Credentials = [$"--cacert-data={old.Public}"] };
        foreach (DiagnosedMember member in cluster.Members)
        {
            member.Scheme = "https";
            await member.LaunchAsync($"--issuing-ca-file={cluster.Folder.Write(member.Addresses.Name + ".pem", MakeCaOutput.Pem(old.WithKey))}");
        }

        await cluster.RunAsync("endpoint", "health");
        string endpoints = string.Join(',', cluster.Members.Select(static m => m.Url));
        await using var client = new EtcdClient($"Endpoints={endpoints};CaData={old.Public},{next.Public};Timeout=100");
        await using var locks = new EtcdLocks(client, new EtcdLocksOptions { TimeToLive = TimeSpan.FromSeconds(30) });
        await using EtcdLock held = await locks.AcquireAsync("job", Cancel);
        await using IAsyncEnumerator<EtcdWatchEvent> events = client.Watch
            .WatchAsync(EtcdRange.Prefix("step/"), new EtcdWatchOptions { StartRevision = 1 }, Cancel).SelectMany(static b => b.Events).GetAsyncEnumerator(Cancel);
        await WriteAndSeeAsync("step/before");

        cluster.Credentials = [$"--cacert-data={next.Public}"];
        foreach (DiagnosedMember member in cluster.Members)
        {
            cluster.Endpoints = [member.Url];
            cluster.Folder.Write(member.Addresses.Name + ".pem", MakeCaOutput.Pem(next.WithKey));
            await cluster.RunAsync("get", "reloaded");

            // Only a restart makes the client verify the new certificate.
            await member.LaunchAsync($"--issuing-ca={next.WithKey}");
            await cluster.RunAsync("get", "restarted");
            await WriteAndSeeAsync($"step/{member.Addresses.Name}");
        }

        string lease = (await cluster.RunAsync("lease", "list")).Trim().Split('\n')[^1];
        long left = long.MaxValue;
        await UntilAsync(
            async () => left < (left = (long)JsonNode.Parse(await cluster.RunAsync("lease", "timetolive", lease, "-w", "json"))!["ttl"]!), "a renewal");
        Assert.False(held.IsLost);
        string[] stock = [$"--endpoints={endpoints}", $"--cacert={cluster.Folder.Write("ca.pem", MakeCaOutput.Pem(next.Public))}", "get", $"{held.Key}"];
        Assert.StartsWith($"{held.Key}", (await CtlProgram.Original.RunAsync(stock, "", Cancel, CtlProgram.Patient)).Stdout, StringComparison.Ordinal);
        cluster.Credentials = [$"--cacert-data={old.Public}"];
        await UntilAsync(async () => (await cluster.TryAsync("1s", "get", "k")).Stderr.Contains("unknown authority", StringComparison.Ordinal));

        async Task WriteAndSeeAsync(string key)
        {
            await cluster.RunAsync("put", key, "v");
            // A put that was repeated may be seen twice.
            do
            {
                Assert.True(await events.MoveNextAsync().AsTask().WaitAsync(Patience, Cancel));
            }
            while ($"{events.Current.Key}" != key);
        }
    }
}
