using System.Text.Json;
using Aspire.Hosting.Testing;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.AppHost.Tests.AppHost;

public sealed partial class RunningAppHostTests
{
    /// <summary>The command in docs/apphost.md. The oracle is the payment provider that each instance names in its receipts.</summary>
    [Fact]
    public async Task The_AppHost_restarts_one_instance_at_a_time_and_brings_back_one_that_a_bad_value_crashes()
    {
        int mostDown = 0;
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        Task orders = OrderAsync();
        try
        {
            CommandResult bad = await RollOutByRestartAsync("pay2.test");
            Assert.True(bad.ExitCode == 1, $"{bad}");
            // Either the instance or the AppHost reports the crash first.
            Assert.Matches("orders-0 (failed with the candidate: It crashed with System.UriFormatException|has exited during its start)", bad.Stderr);
            await UntilAsync(async () => await ProvidersAsync() is ["pay.example", "pay.example", "pay.example"]);

            CommandResult good = await RollOutByRestartAsync("https://pay2.example");
            Assert.True(good.ExitCode == 0, $"{good}");
            await UntilAsync(async () => await ProvidersAsync() is ["pay2.example", "pay2.example", "pay2.example"]);
        }
        finally
        {
            await enough.CancelAsync();
            await orders;
        }

        Assert.Equal(1, mostDown);

        async Task OrderAsync()
        {
            using var turns = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
            while (!enough.IsCancellationRequested && await turns.WaitForNextTickAsync(Cancel))
            {
                // The instances restart in order. So going backwards, one that is down later cannot be counted with one that was down earlier.
                int down = 0;
                foreach (string instance in s_orders.Reverse())
                    down += await ProviderOfAsync(instance) is null ? 1 : 0;
                mostDown = Math.Max(mostDown, down);
            }
        }
    }

    private Task<string?[]> ProvidersAsync() => Task.WhenAll(s_orders.Select(ProviderOfAsync));

    /// <returns>Null if the instance is down, and empty if the order has failed.</returns>
    private async Task<string?> ProviderOfAsync(string instance)
    {
        using var orders = new HttpClient { BaseAddress = app.Application.GetEndpoint(instance, "http") };
        try
        {
            using HttpResponseMessage answer = await orders.PutAsync($"/orders/{instance}/{Guid.NewGuid():N}", null, Cancel);
            return answer.IsSuccessStatusCode ? (await answer.Content.ReadFromJsonAsync<JsonElement>(Cancel)).GetProperty("paidAt").GetString() : "";
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    // A busy machine causes the expected effects.
    private Task<CommandResult> RollOutByRestartAsync(string url) => CapturedProcess.RunAsync(
        "dotnet",
        [
            "run", "--no-build", "-c", new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name, "--project", "packages/Etcd.Ctl", "--",
            "--endpoints", app.Application.GetEndpoint("etcd-0", "client").GetLeftPart(UriPartial.Authority),
            "config", "import", "config/Orders/", "-", "--format", "env", "--restart-with", "apphost", "--bake", "2s", "--expect", "latency",
        ],
        input: $"Payment__Url={url}",
        folder: Repository.Root,
        cancellation: Cancel);
}
