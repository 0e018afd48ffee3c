using Etcd.Client;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Npgsql;

namespace Etcd.Stress.Tests.Locks;

/// <summary>Goal: the SQL in docs/locks.md keeps a former holder out. Method: PostgreSQL runs the page's statements for an evicted holder and the next.</summary>
public sealed class SqlFencingTests
{
    private static readonly string[] Documented =
        [.. File.ReadAllText(Path.Combine(Repository.Root, "docs/locks.md")).Split("```sql").Skip(1).Select(rest => rest.Split("```")[0].Trim())];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Category", "Slow")]
    [Needs("sh", "pg_config", "setpriv")]
    public async Task The_next_holder_waits_for_an_open_transaction_and_then_fences_out_the_evicted_one()
    {
        int port = FreePorts.Take();
        string password = Guid.NewGuid().ToString();
        using var folder = new TempFolder();
        await using CapturedProcess postgres = Postgres.Start(
            folder, port, [$"CREATE USER app PASSWORD '{password}'", Documented[0], "GRANT ALL ON fences TO app"]);
        await postgres.WaitForLineAsync(Postgres.Ready, Token);
        await using var database = NpgsqlDataSource.Create($"Host=127.0.0.1;Port={port};Database=postgres;Timeout=120;Username=app;Password={password}");
        await using NpgsqlConnection one = await database.OpenConnectionAsync(Token), two = await database.OpenConnectionAsync(Token);
        await using ServerProcess etcd = await ServerProcess.StartAsync(ServerProgram.Ours, [], Token);
        await using var client = new EtcdClient(etcd.ClientUrl);
        await using EtcdLocks first = new(client), second = new(client);

        await using EtcdLock evicted = await first.AcquireAsync("report", Token);
        Assert.Equal(1, await FenceAsync(one, evicted));
        await using NpgsqlTransaction open = await one.BeginTransactionAsync(Token);
        Assert.Equal(1, await FenceAsync(one, evicted));

        await client.Kv.DeleteAsync(evicted.Key, Token);
        await using EtcdLock next = await second.AcquireAsync("report", Token);
        Task<int> takeover = FenceAsync(two, next);
        await using NpgsqlCommand isBlocked = database.CreateCommand("SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted)");
        await UntilAsync(async () => await isBlocked.ExecuteScalarAsync(Token) is true);
        await open.CommitAsync(Token);

        Assert.Equal(1, await takeover);
        Assert.Equal(0, await FenceAsync(one, evicted));
        Assert.Equal(1, await FenceAsync(two, next));
    }

    private static async Task<int> FenceAsync(NpgsqlConnection connection, EtcdLock held)
    {
        await using var fence = new NpgsqlCommand(Documented[1], connection);
        fence.Parameters.AddWithValue("name", "report");
        fence.Parameters.AddWithValue("token", held.FencingRevision);
        return await fence.ExecuteNonQueryAsync(Token);
    }
}
