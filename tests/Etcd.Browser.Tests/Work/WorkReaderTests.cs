using Etcd.Browser.Stores;
using Etcd.Browser.Work;
using Etcd.Client;
using Etcd.Testing;

namespace Etcd.Browser.Tests.Work;

/// <summary>A user who may read only some schedules sees them, whatever their names.</summary>
public sealed class WorkReaderTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("[service]")]
    [InlineData("[[service]]")]
    public async Task A_stored_name_is_read_literally(string name)
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        await using EtcdClient client = etcd.CreateClient();
        await client.Kv.PutAsync($"schedules/{name}/state", """{"schedule":"daily","next":"2130-01-06T03:00:00Z","running":{}}""", cancellationToken: Cancel);
        var reader = new WorkReader(client, new KeyRanges([EtcdRange.Prefix("schedules/[")]));

        Assert.Equal(name, Assert.Single(await reader.ReadSchedulesAsync(Cancel)).Name);
    }
}
