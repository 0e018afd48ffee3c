using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Errors;
using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Client;

/// <summary>
/// Goal: a caller is never told that a write has failed when it was applied. Method: concurrent writes fill a small quota, so that some pass
/// the check before the log, and exceed the quota only when they are applied.
/// </summary>
[Needs("etcd")]
public sealed class FullStoreTests : CoordinationSuite
{
    private ServerProcess? _server;

    protected override string Url => _server!.ClientUrl;

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task This_server_applies_no_write_that_it_refuses_and_etcd_leaves_the_outcome_unknown(bool isOurs, bool isExactlyOnce)
    {
        await StartAsync(isOurs);
        EtcdClient client = isExactlyOnce ? NewClient() : NewPlainClient(Url);

        (string Key, EtcdException Failure)[] refused = await Task.WhenAll(Enumerable.Range(0, 64).Select(writer => FillAsync(client, writer)));

        foreach ((string key, EtcdException failure) in refused)
        {
            Assert.Equal((EtcdErrorId.NoSpace, !isOurs), (failure.ErrorId, failure.OutcomeUnknown));
            if (isOurs)
                Assert.Null(await client.Kv.GetAsync(key, null, Token));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Locks_elections_and_mirrors_give_up_in_a_full_store(bool isOurs)
    {
        await StartAsync(isOurs);
        EtcdSession session = await NewSessionAsync();
        await using EtcdLeadership leader = await new EtcdElection(session, "election").CampaignAsync("old", Token);
        await Client.Maintenance.RaiseAlarmAsync(new EtcdAlarm(1, EtcdAlarmType.NoSpace), null, Token);

        Task[] calls =
        [
            new EtcdMutex(session, "lock").LockAsync(Token).AsTask(),
            leader.ProclaimAsync("new", Token).AsTask(),
            new EtcdMirror(Client, Client, new() { Prefix = "from/", DestinationPrefix = "to/" }).RunAsync(Token),
        ];

        foreach (Task call in calls)
        {
            EtcdException failure = await Assert.ThrowsAsync<EtcdException>(() => call.WaitAsync(Patience, Token));
            Assert.Equal((EtcdErrorId.NoSpace, !isOurs), (failure.ErrorId, failure.OutcomeUnknown));
        }
    }

    [Fact]
    public async Task A_lock_that_etcd_grants_beyond_its_quota_and_reports_as_refused_leaves_no_key()
    {
        await StartAsync(isOurs: false);
        EtcdSession session = await NewSessionAsync();
        string name = "locks/" + new string('x', 100_000);

        int[] held = await Task.WhenAll(Enumerable.Range(0, 64).Select(async caller =>
        {
            int count = 0;
            while (await Record.ExceptionAsync(async () => await new EtcdMutex(session, $"{name}{caller}-{count}").LockAsync(Token)) is null)
                count++;
            return count;
        }));

        await UntilKeysAsync("locks/", held.Sum());
    }

    /// <summary>Writes new keys, by puts or by transactions, until a write fails.</summary>
    private static async Task<(string Key, EtcdException Failure)> FillAsync(EtcdClient client, int writer)
    {
        byte[] value = new byte[50_000];
        for (int i = 0; ; i++)
        {
            string key = $"{writer}/{i}";
            try
            {
                if (writer % 2 == 0)
                    await client.Kv.PutAsync(key, value, null, Token);
                else
                    await client.Kv.CommitAsync(new EtcdTxn().Then(EtcdOp.Put(key, value)), null, Token);
            }
            catch (EtcdException e)
            {
                return (key, e);
            }
        }
    }

    private async Task StartAsync(bool isOurs) =>
        _server = Keep(await ServerProcess.StartAsync(isOurs ? ServerProgram.Ours : ServerProgram.Real, ["--quota-backend-bytes=4000000"], Token));
}
