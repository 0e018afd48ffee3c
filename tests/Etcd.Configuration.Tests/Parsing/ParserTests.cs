using Etcd.Client;
using Etcd.Configuration.Tests.Suites;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Tests.Parsing;

/// <summary>Goal: a revision whose parser failed is applied once the parser recovers, without another put.</summary>
public sealed class ParserTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    private volatile bool _isDown;

    protected override string Url => etcd.Url;

    [Theory]
    [InlineData("throws", nameof(IOException))]
    [InlineData("throws asynchronously", nameof(IOException))]
    [InlineData("hangs", nameof(TimeoutException))]
    [Trait("Category", "CI")]
    public async Task A_failed_parser_is_retried(string failure, string reported)
    {
        IEnumerable<KeyValuePair<string, string?>> Decrypt(EtcdKeyValue item) =>
            _isDown ? throw new IOException("The vault is down.") : [new("", item.Value.ToString().ToUpperInvariant())];
        async ValueTask<IEnumerable<KeyValuePair<string, string?>>> DecryptAsync(EtcdKeyValue item, CancellationToken ignored)
        {
            await Task.Yield();
            if (_isDown && failure == "hangs")
                await new TaskCompletionSource().Task;
            return Decrypt(item);
        }

        await PutAsync("Secret", "old");
        var clock = new FakeTimeProvider();
        IConfigurationRoot root = Follow(source =>
        {
            EtcdKeySelection all = source.Selections[0];
            source.Selections = [failure == "throws" ? all with { Parser = Decrypt } : all with { AsyncParser = DecryptAsync }];
            source.TimeProvider = clock;
            source.StaleAfter = Timeout.InfiniteTimeSpan;
        });

        _isDown = true;
        await PutAsync("Secret", "new");
        await clock.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => ProviderOf(root).Status.Problem?.Message.Contains(reported, StringComparison.Ordinal) == true);
        Assert.Equal("OLD", root["Secret"]);

        _isDown = false;
        await clock.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => root["Secret"] == "NEW");
        Assert.Null(ProviderOf(root).Status.Problem);
    }
}
