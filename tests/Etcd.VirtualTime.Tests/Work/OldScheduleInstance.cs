using System.Text.Json.Nodes;
using Etcd.Client;

namespace Etcd.VirtualTime.Tests.Work;

/// <summary>
/// Claims and ends runs as an instance of 0.2.0 does: it changes whatever state it finds, and knows no history. Unlike 0.2.0, it never records a crash
/// or claims a repeat. Each write returns its revision.
/// </summary>
internal sealed class OldScheduleInstance(EtcdClient client, string name, EtcdLeaseId lease)
{
    private JsonObject _run = [];
    private int _started;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string RunKey => $"schedules/{name}/runs/old-{_started}";

    /// <summary>Waits while the state has an unfinished run, since 0.2.0 claims nothing new then.</summary>
    public async Task<long> ClaimAsync(DateTimeOffset time, bool isTriggered)
    {
        for (int reads = 0; JsonNode.Parse((await ReadAsync()).Value.ToString()) is { } state && !IsIdle(state); reads++)
            Assert.True(reads < 1000, $"A run stays unfinished: {state}");
        _started++;
        _run = new() { ["occurrence"] = time, ["instance"] = "old", ["started"] = time, ["isTriggered"] = isTriggered };
        return await WriteAsync(EtcdOp.Put(RunKey, _run.ToJsonString(), new() { Lease = lease }), state => state["running"]![RunKey] = _run.DeepClone());
    }

    /// <summary>Follows <c>RunAgain</c>: an interrupted run leaves a repeat.</summary>
    public Task<long> EndAsync(EtcdRunResult result)
    {
        (_run["result"], _run["ended"]) = (result.ToString(), _run["started"]!.DeepClone());
        return WriteAsync(EtcdOp.Delete(RunKey), state =>
        {
            state["running"]!.AsObject().Remove(RunKey);
            state["lastRun"] = _run.DeepClone();
            if (result != EtcdRunResult.Interrupted)
                return;
            JsonNode repeat = _run.DeepClone();
            repeat["isRepeat"] = true;
            (state["repeats"] ??= new JsonArray()).AsArray().Add(repeat);
        });
    }

    private static bool IsIdle(JsonNode state) => state["running"] is JsonObject { Count: 0 } && state["repeats"] is null or JsonArray { Count: 0 };

    private async Task<EtcdKeyValue> ReadAsync() => (await client.Kv.GetAsync($"schedules/{name}/state", null, Token))!;

    private async Task<long> WriteAsync(EtcdOp other, Action<JsonNode> change)
    {
        while (true)
        {
            EtcdKeyValue stored = await ReadAsync();
            JsonNode state = JsonNode.Parse(stored.Value.ToString())!;
            if (!(bool)_run["isTriggered"]!)
                state["last"] = _run["occurrence"]!.DeepClone();
            change(state);
            EtcdTxn write = new EtcdTxn()
                .If(EtcdCompare.ModRevision(stored.Key).EqualTo(stored.ModRevision))
                .Then(EtcdOp.Put(stored.Key, state.ToJsonString()), other);
            if (await client.Kv.CommitAsync(write, null, Token) is { Succeeded: true } written)
                return written.Revision;
        }
    }
}
