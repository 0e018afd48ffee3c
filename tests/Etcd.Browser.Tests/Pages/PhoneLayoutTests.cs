using Etcd.Client;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Pages;

/// <summary>At 390 pixels, nothing is squeezed until it cannot be read.</summary>
[Needs("chromium")]
public sealed class PhoneLayoutTests(KeyBrowserFixture store) : IClassFixture<KeyBrowserFixture>
{
    private const int Width = 390;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_keys_of_a_lease_are_listed_below_each_other()
    {
        EtcdLeaseId lease = (await store.Client.Leases.GrantAsync(TimeSpan.FromHours(1), cancellationToken: Cancel)).Id;
        for (int i = 0; i < 5; i++)
            await store.Client.Kv.PutAsync($"services/orders/{i}", "", new EtcdPutOptions { Lease = lease }, Cancel);

        ILocator keys = (await store.OpenAsync("leases", Width)).Locator("[data-label=Keys] a");
        await Expect(keys).ToHaveCountAsync(5);
        Assert.Single((await keys.EvaluateAllAsync<int[]>("keys => keys.map(key => key.offsetLeft)")).Distinct());
    }

    [Fact]
    public async Task The_fields_of_a_time_window_are_as_wide_as_their_content()
    {
        IPage page = await store.OpenAsync("settings?layer=config/common/", Width);
        await page.Button("Add flag").ClickAsync();
        await page.Button("Add time window").ClickAsync();

        int[] widths = await page.GetByLabel("Start (UTC)").EvaluateAsync<int[]>(
            "field => { const given = field.offsetWidth; field.style.width = 'max-content'; return [given, field.offsetWidth]; }");
        Assert.InRange(widths[0], widths[1], Width);
    }
}
