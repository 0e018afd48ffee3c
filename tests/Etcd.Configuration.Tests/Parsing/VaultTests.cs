using System.Collections.Concurrent;
using Etcd.Configuration.Tests.Suites;
using Etcd.TestKit.Network;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Tests.Parsing;

/// <summary>Goal: secrets from a vault arrive quickly, follow rotations, and stay off the disk. Method: the README's example, with a fake vault.</summary>
public sealed class VaultTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    private readonly string _folder = Directory.CreateTempSubdirectory("etcd-vault-").FullName;
    private readonly FakeVault _vault = new();
    private readonly FakeTimeProvider _clock = new();

    protected override string Url => etcd.Url;

    private string GoodFile => Path.Combine(_folder, "settings.json");

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task References_are_resolved_concurrently_and_only_once()
    {
        await PutTogetherAsync([.. Enumerable.Range(0, 8).Select(static i => ($"config/Orders/S{i}", $"vault:s{i}")), ("config/Orders/Color", "blue")]);
        _vault.RespondsAfterCalls = 8;
        IConfigurationRoot root = Start();

        await PutAsync("config/Orders/S3", "vault:other");
        await UntilAsync(() => root["S3"] == "other-1");

        Assert.Equal(("s0-1", "blue", 9), (root["S0"], root["Color"], _vault.Calls.Count));
    }

    [Fact]
    public async Task A_rotated_secret_arrives_and_an_outage_keeps_the_old_one()
    {
        await PutAsync("config/Orders/Db", "vault:db");
        IConfigurationRoot root = Start();

        (_vault.Version, _vault.IsDown) = (2, true);
        await AdvanceUntilAsync(() => ProviderOf(root).Status.State == EtcdConfigurationState.Disconnected);
        Assert.Equal("db-1", root["Db"]);
        _vault.IsDown = false;
        await AdvanceUntilAsync(() => root["Db"] == "db-2" && ProviderOf(root).Status.State == EtcdConfigurationState.Current);

        _vault.Version = 3;
        await UntilAsync(async () => await ProviderOf(root).ReloadAsync(Token));
        Assert.Equal("db-3", root["Db"]);
    }

    [Fact]
    public async Task A_rotated_secret_also_arrives_while_a_revision_is_rejected()
    {
        await PutAsync("config/Orders/Db", "vault:db");
        IConfigurationRoot root = Start(static source => source.AddPrefix("json/", EtcdValueFormat.Json));
        await PutAsync("json/Broken", "{");
        await UntilAsync(() => ProviderOf(root).Status.State == EtcdConfigurationState.Rejected);

        _vault.Version = 2;
        await AdvanceUntilAsync(() => root["Db"] == "db-2");

        Assert.Equal(EtcdConfigurationState.Rejected, ProviderOf(root).Status.State);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_file_has_parsed_values_only_on_request(bool savesParsed)
    {
        await PutAsync("config/Orders/Db", "vault:db");
        await ProviderOf(Start(source => source.SaveParsedValues = savesParsed)).DisposeAsync();
        Assert.Equal(savesParsed, (await File.ReadAllTextAsync(GoodFile, Token)).Contains("db-1", StringComparison.Ordinal));
        FaultProxy away = NewProxy();
        await away.RefuseAsync();

        // The files of earlier releases are those with parsed values.
        _vault.Version = 2;
        Assert.Equal(savesParsed ? "db-1" : "db-2", Start(Away)["Db"]);
        _vault.IsDown = true;
        Assert.Equal(savesParsed ? null : typeof(EtcdConfigurationException), Xunit.Record.Exception(() => Start(Away))?.GetType());

        _vault.IsDown = false;
        Start();
        Assert.DoesNotContain("db-", await File.ReadAllTextAsync(GoodFile, Token), StringComparison.Ordinal);

        void Away(EtcdConfigurationSource source)
        {
            (source.ConnectionString, source.ReloadOnChange) = ($"Endpoints={away.Url};Namespace={Prefix}", false);
            GiveUpSoon(source);
        }
    }

    private Task AdvanceUntilAsync(Func<bool> condition) => _clock.AdvanceUntilAsync(TimeSpan.FromSeconds(20), condition);

    private IConfigurationRoot Start(Action<EtcdConfigurationSource>? configure = null) => Build(
        source =>
        {
            Examples.ResolveReferences(source, _vault);
            (source.ReloadOnChange, source.LastKnownGoodFile, source.TimeProvider) = (true, GoodFile, _clock);
            (source.StaleAfter, source.LoadTimeout) = (Timeout.InfiniteTimeSpan, TimeSpan.FromDays(1));
            configure?.Invoke(source);
        },
        $"Endpoints={Url};Namespace={Prefix}");

    private sealed class FakeVault : Examples.IVault
    {
        private readonly TaskCompletionSource _enough = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ConcurrentQueue<string> Calls { get; } = [];

        public int RespondsAfterCalls { get; set; }

        public int Version { get; set; } = 1;

        public bool IsDown { get; set; }

        public async Task<string> GetSecretAsync(string name, CancellationToken cancellation)
        {
            Calls.Enqueue(name);
            if (Calls.Count >= RespondsAfterCalls)
                _enough.TrySetResult();
            await _enough.Task.WaitAsync(Patience, cancellation);
            return IsDown ? throw new IOException("The vault is down.") : $"{name}-{Version}";
        }
    }
}
