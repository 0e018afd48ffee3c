using Etcd.Client;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Pages;

/// <summary>The locks page in a real browser, with real holders.</summary>
[Trait("Category", "CI")]
[Needs("chromium")]
public sealed class LocksPageTests(KeyBrowserFixture store) : IClassFixture<KeyBrowserFixture>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_operator_sees_holders_as_text_and_evicts_one()
    {
        await using EtcdSession one = await store.Client.Leases.CreateSessionAsync(TimeSpan.FromMinutes(5), Cancel);
        await using EtcdSession other = await store.Client.Leases.CreateSessionAsync(TimeSpan.FromMinutes(5), Cancel);
        await using EtcdLeadership leader = await new EtcdElection(one, "elections/shipping").CampaignAsync("<u>host-1", Cancel);
        await using EtcdLock held = await new EtcdMutex(one, "locks/report").LockAsync(Cancel);
        Task<EtcdLock> waiting = new EtcdMutex(other, "locks/report").LockAsync(Cancel).AsTask();
        IPage page = await store.OpenAsync("locks");
        ILocator rows = page.GetByRole(AriaRole.Row);
        await Expect(rows.Filter(new() { HasText = "leads" })).ToContainTextAsync("<u>host-1");
        await Expect(rows.Filter(new() { HasText = "waits" })).ToContainTextAsync($"process {Environment.ProcessId}");

        await rows.Filter(new() { HasText = "locks/report" }).Locator("fluent-button").ClickAsync();
        await page.OpenDialog.Locator("fluent-button.danger").ClickAsync();

        await using EtcdLock next = await waiting.WaitAsync(Patience, Cancel);
        await Expect(rows.Filter(new() { HasText = "waits" })).ToHaveCountAsync(0);
        Assert.Null(await store.Client.Kv.GetAsync(held.Key, null, Cancel));
        Assert.NotNull(await store.Client.Kv.GetAsync(leader.Key, null, Cancel));
    }
}
