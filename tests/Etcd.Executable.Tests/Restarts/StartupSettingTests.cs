using System.Security.Cryptography;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Restarts;

/// <summary>
/// Goal: a rollout by restart never stores a bad value of a startup-only setting, and a good one ends up in every instance.
/// Method: real processes under a <see cref="Supervisor"/>, judged by what their clients get.
/// </summary>
[Needs("sh")]
public sealed class StartupSettingTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_signing_key_that_rejects_every_call_is_not_stored_and_an_added_one_is()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 2);

        await shop.AssertAbortsAsync(shop.RollOut("Jwt:Keys", ServiceInstance.NextKey), "4xx");
        Assert.Contains(shop.Instances, static instance => instance.Responses.Contains("401"));
        Assert.Equal(2, shop.Program.Runs);

        CapturedProcess good = shop.RollOut("Jwt:Keys", $"{ServiceInstance.FirstKey},{ServiceInstance.NextKey}");
        await shop.AssertCommitsAsync(good, "Jwt:Keys", shop.OriginalBehavior with { AcceptsNextKey = true });
    }

    [Fact]
    public async Task A_Kestrel_limit_that_stops_the_start_is_not_stored_and_a_valid_one_is()
    {
        const string Key = "Kestrel:Limits:MaxRequestLineSize";
        await using Shop shop = await Shop.StartAsync(replicas: 2);

        // Kestrel refuses to start if a request line can exceed its buffer of 1 MiB. Either the host's disposal or the crash reports that first.
        await shop.AssertAbortsAsync(shop.RollOut(Key, "2000000"), "orders-3 .*(host failed to start|InvalidOperationException)");
        Assert.Contains(shop.Supervisor.Crashed[0].Process.Lines, static line => line.Contains("request line size", StringComparison.Ordinal));

        await shop.AssertCommitsAsync(shop.RollOut(Key, "16384"), Key, shop.OriginalBehavior with { AcceptsLongUrl = true });
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Needs("pg_config", "setpriv")]
    public async Task A_sealed_connection_string_is_stored_only_if_its_queries_work()
    {
        const string Key = "ConnectionStrings:Db";
        int port = FreePorts.Take();
        using TempFolder database = new(), keys = new();
        await using CapturedProcess postgres = Postgres.Start(database, port,
        [
            .. ((string[])["first", "second", "stranger"]).Select(static user => $"CREATE USER {user} PASSWORD 'secret-of-{user}'"),
            "CREATE TABLE orders AS SELECT 1 AS id",
            "GRANT SELECT ON orders TO first, second",
        ]);
        await postgres.WaitForLineAsync(Postgres.Ready, Cancel);
        using var key = RSA.Create(2048);
        string publicKey = keys.Write("orders.pem", key.ExportSubjectPublicKeyInfoPem()), privateKey = keys.Write("orders.key", key.ExportPkcs8PrivateKeyPem());
        await using Shop shop = await Shop.StartAsync(2, await SealAsync("first", "secret-of-first"), $"--Aspire:Etcd:Configuration:PrivateKeyFile={privateKey}");
        Assert.Equal("200 pay1.test first", shop.OriginalBehavior.Orders);

        // With a wrong password, the new instance never gets ready.
        CommandResult unready = await shop.AssertAbortsAsync(shop.RollOut(Key, await SealAsync("second", "secret-of-none"), "--restart-timeout=1m"), "'database'");
        Assert.All(shop.Instances.SelectMany(static instance => instance.Responses), static response => Assert.Equal("200 pay1.test first", response));

        // Without the permission, it is ready and fails every call.
        CommandResult failing = await shop.AssertAbortsAsync(shop.RollOut(Key, await SealAsync("stranger", "secret-of-stranger")), "HTTP requests");
        Assert.Contains(shop.Instances, static instance => instance.Responses.Contains("500"));

        await shop.AssertCommitsAsync(shop.RollOut(Key, await SealAsync("second", "secret-of-second")), Key, new("200 pay1.test second"));
        Assert.DoesNotContain("secret-of", unready.Output + failing.Output + (await shop.EtcdctlAsync("get", "--prefix", "config")).Output);

        async Task<string> SealAsync(string user, string password) => (await CtlProgram.Own.RunAsync(
            ["config", "seal", Key, "--public-key", publicKey],
            $"Host=127.0.0.1;Port={port};Database=postgres;Timeout=120;Username={user};Password={password}",
            Cancel)).Stdout.Trim();
    }
}
