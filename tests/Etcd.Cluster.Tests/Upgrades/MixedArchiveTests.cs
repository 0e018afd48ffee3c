using System.IO.Compression;
using System.Text;
using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Upgrades;

/// <summary>
/// Goal: this release, which archives no sign-ins, shares a timeline with 0.2.0, which does. Method: the last request before each change of
/// leader is a sign-in, because that is the entry that the next leader would compare.
/// </summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
[Needs("git")]
public sealed class MixedArchiveTests(Release020 release) : IClassFixture<Release020>, IAsyncLifetime
{
    private const string Password = "secret";

    private readonly Deployment _cluster = new();
    private readonly List<(string Token, bool IsRedacted)> _tokens = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Archive => _cluster.Volume(0) + ".archive";

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Leaders_of_both_releases_continue_one_timeline_which_the_old_one_restores()
    {
        ServerProgram old = _cluster.Programs[1] = await release.GetAsync();
        // A busy machine must not elect the other release while a sign-in waits to be archived.
        _cluster.Flags = ["--auto-bootstrap", $"--archive={Archive}", "--auto-restore", "--election-timeout=3000"];
        _cluster.Variables["ETCD_INITIAL_ROOT_PASSWORD"] = Password;
        await _cluster.StartAsync(Deployment.All);
        await SignInAndArchiveAsync(0);
        string[] timelines = Directory.GetDirectories(Archive);
        foreach (int leader in new[] { 0, 1, 2, 1, 0 })
            await LeadAsync(leader);

        // A stopping leader archives this sign-in, but cannot propose anything after it.
        await using (EtcdClient client = _cluster.Connect(0))
            await client.Auth.AuthenticateAsync("root", Password, null, Cancel);

        await StopWithoutAlarmAsync();
        Array.Fill(_cluster.Programs, old);
        await _cluster.StartAsync(Deployment.All);
        await LeadAsync(2);
        await StopWithoutAlarmAsync();

        Assert.Equal(timelines, Directory.GetDirectories(Archive));
        await UtlProgram.RunAsync("archive", "verify", Archive);
        string content = string.Concat(Directory.GetFiles(Archive, "*.gz", SearchOption.AllDirectories).Select(Unzip));
        Assert.All(_tokens, t => Assert.Equal(t.IsRedacted, !content.Contains(t.Token.Split('.')[0], StringComparison.Ordinal)));

        _cluster.DeleteVolumes(Deployment.All);
        await _cluster.StartAsync(Deployment.All);
        await using EtcdClient restored = _cluster.Connect(0, Password);
        Assert.Equal(_tokens.Count, (await restored.Kv.GetAsync("rounds", null, Cancel))!.Version);
    }

    private static string Unzip(string path)
    {
        using var reader = new StreamReader(new GZipStream(File.OpenRead(path), CompressionMode.Decompress), Encoding.Latin1);
        return reader.ReadToEnd();
    }

    private async Task LeadAsync(int member)
    {
        await _cluster.LeadAsync(member, Password);
        await using EtcdClient root = _cluster.Connect(member, Password);
        await root.Kv.PutAsync("rounds", "", null, Cancel);
        // The previous leader may still be copying the first one.
        await SignInAndArchiveAsync(member);
        _tokens.Add((await SignInAndArchiveAsync(member), _cluster.Programs[member] == ServerProgram.Ours));
    }

    private async Task<string> SignInAndArchiveAsync(int member)
    {
        await using EtcdClient client = _cluster.Connect(member);
        string token = await client.Auth.AuthenticateAsync("root", Password, null, Cancel);
        ulong before = Convert.ToUInt64(token.Split('.')[1], 10);
        await _cluster.WaitUntilAsync("a mark after the sign-in", () => new(Directory.Exists(Archive) && Directory
            .GetDirectories(Archive, "marks", SearchOption.AllDirectories)
            .SelectMany(Directory.GetFiles)
            .Any(mark => Convert.ToUInt64(Path.GetFileName(mark)[..16], 16) > before)));
        return token;
    }

    private async Task StopWithoutAlarmAsync()
    {
        Assert.All(
            Deployment.All.SelectMany(member => _cluster[member].Lines),
            static line => Assert.DoesNotMatch("cannot be continued|has lost data|writes to the same archive", line));
        await _cluster.StopAsync(Deployment.All);
    }
}
