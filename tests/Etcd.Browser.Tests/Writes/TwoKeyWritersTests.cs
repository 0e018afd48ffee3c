using Etcd.Browser.Tests.Settings;
using Etcd.Browser.Values;
using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.Browser.Tests.Writes;

/// <summary>
/// Goal: a write of the Keys or Leases page makes only the changes that it showed, whatever another has saved since it was opened. Method:
/// every pair of operations runs on one folder. The second must be refused whole, or make the changes that it makes alone.
/// </summary>
public sealed class TwoKeyWritersTests(FlagEditorTests.Member member) : IClassFixture<FlagEditorTests.Member>
{
    // Opening an operation returns the step that saves it.
    private static readonly Dictionary<string, Func<Folder, string, Task<Func<Task>>>> Operations = new()
    {
        ["edit"] = static (folder, writer) => folder.OpenKeyAsync("changed", seen => folder.PutAsync("changed", writer, seen)),
        ["edit another"] = static (folder, writer) => folder.OpenKeyAsync("same", seen => folder.PutAsync("same", writer, seen)),
        ["create"] = static (folder, writer) => folder.OpenKeyAsync("new", _ => folder.PutAsync("new", writer, null)),
        ["create again"] = static (folder, writer) => folder.OpenKeyAsync("deleted", _ => folder.PutAsync("deleted", writer, null)),
        ["delete"] = static (folder, _) => folder.OpenKeyAsync("changed", seen => KeyWriter.DeleteAsync(folder.Client.Kv, seen!, Cancel)),
        ["delete folder"] = static (folder, _) => folder.OpenAsync(seen => KeyWriter.DeleteAsync(folder.Client.Kv, folder.Range, seen, Cancel)),
        ["roll back key"] = static (folder, _) =>
            folder.OpenAsync(seen => KeyWriter.RollBackAsync(folder.Client, EtcdRange.Single(folder.Path + "changed"), seen, folder.Past)),
        ["roll back folder"] = static (folder, _) => folder.OpenAsync(seen => KeyWriter.RollBackAsync(folder.Client, folder.Range, seen, folder.Past)),
        ["undo"] = static (folder, _) =>
            folder.OpenAsync(_ => KeyWriter.RollBackAsync(folder.Client, folder.Range, folder.Rollback.UndoFromRevision, folder.Rollback.UndoToRevision)),
        ["attach to lease"] = static (folder, writer) => folder.OpenAsync(_ => folder.Client.Kv.CommitAsync(
            new EtcdTxn().If(EtcdCompare.Exists(folder.Path + "leased")).Then(EtcdOp.Put(folder.Path + writer, writer, new() { Lease = folder.Lease })),
            null,
            Cancel).AsTask()),
        ["revoke lease"] = static async (folder, _) =>
        {
            EtcdLeaseInfo seen = (await folder.Client.Leases.TimeToLiveAsync(folder.Lease, keys: true, null, Cancel))!;
            return () => KeyWriter.RevokeAsync(folder.Client.Leases, seen, Cancel);
        },
    };

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public Task The_second_write_changes_only_what_it_showed() => RunPairsAsync(member.Client);

    [Fact]
    [Needs("etcd")]
    [Trait("Category", "CI")]
    public async Task The_same_holds_with_etcd()
    {
        await using var etcd = ServerProcess.Create(ServerProgram.Real, "--unsafe-no-fsync");
        await etcd.StartAsync(Cancel);
        await using var client = new EtcdClient(etcd.ClientUrl);

        await RunPairsAsync(client);
    }

    private static async Task RunPairsAsync(EtcdClient client)
    {
        List<string> faults = [];
        // Only applications attach keys to leases, so that is never the second operation.
        foreach (string second in Operations.Keys.Where(static name => name != "attach to lease"))
        {
            (_, Change[] shown) = await RunAsync(client, null, second);
            Assert.NotEmpty(shown);
            foreach (string first in Operations.Keys)
            {
                (Change[] theirs, Change[] made) = await RunAsync(client, first, second);
                Change[] untouched = [.. shown.ExceptBy(theirs.Select(static change => change.Key), static change => change.Key)];
                bool isIndependent = untouched.Length == shown.Length && second is not ("delete folder" or "revoke lease");
                if (!made.SequenceEqual(untouched) && (made.Length > 0 || isIndependent))
                    faults.Add($"{first}, then {second}: {string.Join(", ", made.AsEnumerable())}");
            }
        }

        Assert.True(faults.Count == 0, string.Join('\n', faults));
    }

    private static async Task<(Change[] First, Change[] Second)> RunAsync(EtcdClient client, string? first, string second)
    {
        Folder folder = await Folder.CreateAsync(client);
        Func<Task> save = await Operations[second](folder, "bob");
        return (first is null ? [] : await folder.RecordAsync(await Operations[first](folder, "ann")), await folder.RecordAsync(save));
    }

    private sealed record Change(string Key, string? Before, string? After);

    /// <summary>Since <paramref name="Past"/>, keys were changed, added and deleted. Another was changed and rolled back.</summary>
    private sealed record Folder(EtcdClient Client, string Path, long Past, EtcdLeaseId Lease, EtcdRollbackResult Rollback)
    {
        public EtcdRange Range => EtcdRange.Prefix(Path);

        public static async Task<Folder> CreateAsync(EtcdClient client)
        {
            string path = $"{Guid.NewGuid():N}/";
            EtcdLeaseId lease = (await client.Leases.GrantAsync(TimeSpan.FromHours(1), cancellationToken: Cancel)).Id;
            long past = await CommitAsync(Put("changed", "1"), Put("same", "1"), Put("deleted", "1"), EtcdOp.Put(path + "leased", "1", new() { Lease = lease }));
            long good = await CommitAsync(Put("changed", "2"), Put("added", "2"), EtcdOp.Delete(path + "deleted"));
            long bad = await CommitAsync(Put("changed", "3"), Put("deleted", "3"), EtcdOp.Delete(path + "added"));
            return new(client, path, past, lease, await KeyWriter.RollBackAsync(client, EtcdRange.Prefix(path), bad, good));

            EtcdOp Put(string name, string value) => EtcdOp.Put(path + name, value);

            async Task<long> CommitAsync(params EtcdOp[] operations) => (await client.Kv.CommitAsync(new EtcdTxn().Then(operations), null, Cancel)).Revision;
        }

        public Task PutAsync(string name, string value, EtcdKeyValue? seen) => KeyWriter.PutAsync(Client.Kv, Path + name, value, seen, Cancel);

        public async Task<Func<Task>> OpenKeyAsync(string name, Func<EtcdKeyValue?, Task> save)
        {
            EtcdKeyValue? seen = await Client.Kv.GetAsync(Path + name, null, Cancel);
            return () => save(seen);
        }

        public async Task<Func<Task>> OpenAsync(Func<long, Task> save)
        {
            long seen = (await Client.Kv.GetRangeAsync(Range, null, Cancel)).Header.Revision;
            return () => save(seen);
        }

        public async Task<Change[]> RecordAsync(Func<Task> save)
        {
            Dictionary<string, string> before = await ReadAsync();
            await save();
            Dictionary<string, string> after = await ReadAsync();
            return
            [
                .. before.Keys.Union(after.Keys).Order(StringComparer.Ordinal)
                    .Select(key => new Change(key, before.GetValueOrDefault(key), after.GetValueOrDefault(key)))
                    .Where(static change => change.Before != change.After),
            ];
        }

        private async Task<Dictionary<string, string>> ReadAsync() => (await Client.Kv.GetRangeAsync(Range, null, Cancel)).Items
            .ToDictionary(item => item.Key.ToString()[Path.Length..], static item => item.Value.ToString());
    }
}
