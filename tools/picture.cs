#:package Microsoft.Playwright
#:property PublishAot=false

// Makes the README's picture, the shop's page after one leader was frozen and the next one killed, and those of the dashboard and of the
// key browser. It needs Chromium on the PATH.
//   dotnet run --project AppHost                     in one terminal, and in another one:
//   dotnet run tools/picture.cs SHOP DASHBOARD KEYS  with the addresses that the AppHost prints

using Microsoft.Playwright;

if (args is not [var shop, var dashboard, var keys])
{
    Console.Error.WriteLine("Usage: dotnet run tools/picture.cs SHOP DASHBOARD KEYS, with the addresses that the AppHost prints");
    return 2;
}

// The chart shows one minute, so the warm-up has scrolled out of it by the end.
var before = TimeSpan.FromSeconds(45);
var between = TimeSpan.FromSeconds(24);
var after = TimeSpan.FromSeconds(20);
string chromium = Environment.GetEnvironmentVariable("PATH")!.Split(Path.PathSeparator).Select(folder => Path.Combine(folder, "chromium")).First(File.Exists);

using IPlaywright playwright = await Playwright.CreateAsync();
await using IBrowser browser = await playwright.Chromium.LaunchAsync(new()
{
    ExecutablePath = chromium,
    // Chromium's sandbox refuses to work for root.
    Args = ["--disable-background-networking", "--disable-component-update", .. Environment.IsPrivilegedProcess ? ["--no-sandbox"] : Array.Empty<string>()],
});
IPage resources = await OpenAsync(dashboard, ColorScheme.Light);
await resources.GetByText("scheduler-1", new() { Exact = true }).WaitForAsync();
await SaveAsync(resources, "dashboard");

IPage light = await OpenAsync(shop, ColorScheme.Light);
IPage dark = await OpenAsync(shop, ColorScheme.Dark);

await light.ClickAsync("#load[aria-pressed=false]");
await Task.Delay(before);
await light.ClickAsync("#freeze");
await Task.Delay(between);
await light.ClickAsync("#kill");
await Task.Delay(after);
await light.Mouse.MoveAsync(0, 0);
Console.WriteLine(string.Join('\n', await light.Locator("#faults span").AllTextContentsAsync()));
await SaveAsync(light, "shop");
await SaveAsync(dark, "shop-dark");
await light.ClickAsync("#load[aria-pressed=true]");

// A setting as it was before its last change.
foreach (string color in new[] { "teal", "darkorange" })
{
    await light.EvaluateAsync("c => fetch('settings/Color', { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify(c) })", color);
    await Task.Delay(TimeSpan.FromSeconds(3));
}

IPage past = await OpenAsync($"{keys}/?key=config/common/Shop/Color", ColorScheme.Light);
for (int position = 980; !await past.GetByText("Roll back this key").IsVisibleAsync(); position -= 20)
{
    await past.GetByRole(AriaRole.Slider).FillAsync($"{position}");
    await Task.Delay(TimeSpan.FromSeconds(1));
}

await SaveAsync(past, "browser");

// An invalid price, which every instance rejects.
IPage settings = await OpenAsync($"{keys}/settings?service=Orders", ColorScheme.Light);
await settings.SetViewportSizeAsync(1600, 900);
ILocator dialog = settings.Locator("fluent-dialog-body");
await settings.GetByLabel("Edit Shop:Price").ClickAsync();
await dialog.GetByLabel("Value").FillAsync("-5");
await dialog.GetByText("Review").ClickAsync();
await dialog.GetByLabel("Author").FillAsync("ann");
await dialog.GetByText("Save").ClickAsync();
await dialog.GetByText("Save anyway").ClickAsync();
await settings.GetByText("6 of 6 instances rejected").WaitForAsync();
await SaveAsync(settings, "settings");
await settings.GetByRole(AriaRole.Button, new() { Name = "Revert" }).First.ClickAsync();
await dialog.GetByText("Save").ClickAsync();
await settings.GetByText("6 of 6 applied").WaitForAsync();
return 0;

static Task SaveAsync(IPage page, string name) => page.ScreenshotAsync(new() { Path = $"docs/images/{name}.png" });

async Task<IPage> OpenAsync(string address, ColorScheme scheme)
{
    // As high as the headline and the last minute.
    IPage page = await browser.NewPageAsync(new() { ViewportSize = new() { Width = 1120, Height = 610 }, DeviceScaleFactor = 1.5f, ColorScheme = scheme });
    await page.GotoAsync(address);
    return page;
}
