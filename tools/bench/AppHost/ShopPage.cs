using System.Net.ServerSentEvents;
using System.Text.Json;
using Etcd.Bench.Load;

namespace Etcd.Bench.AppHost;

/// <summary>The sample shop, used as its page uses it. The shop sends its state twice a second.</summary>
internal sealed class ShopPage(HttpClient http, IAsyncEnumerator<SseItem<ShopPage.State>> states, CancellationToken stop) : IAsyncDisposable
{
    public static async Task<ShopPage> OpenAsync(string address, CancellationToken stop)
    {
        var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri(address) };
        Stream live = await http.GetStreamAsync("/live", stop);
        var parser = SseParser.Create(live, static (_, data) => JsonSerializer.Deserialize<State>(data, JsonSerializerOptions.Web)!);
        return new(http, parser.EnumerateAsync(stop).GetAsyncEnumerator(stop), stop);
    }

    public async Task PressAsync(HttpMethod method, string path)
    {
        using var request = new HttpRequestMessage(method, path);
        using HttpResponseMessage response = await http.SendAsync(request, stop);
        if (!response.IsSuccessStatusCode)
            throw new LoadFailedException($"the shop answered {method} {path} with {response.StatusCode}");
    }

    /// <summary>Returns the next state that meets a condition.</summary>
    public async Task<State> UntilAsync(Func<State, bool> condition)
    {
        while (await states.MoveNextAsync())
        {
            if (condition(states.Current.Data))
                return states.Current.Data;
        }

        throw new LoadFailedException("the shop has stopped");
    }

    public async ValueTask DisposeAsync()
    {
        await states.DisposeAsync();
        http.Dispose();
    }

    internal sealed record State(Member[] Members, Totals Orders, Moment[] Moments)
    {
        public bool AllServe => Members.All(static m => m.Role is "leads" or "follows");
    }

    internal sealed record Member(string Role);

    internal sealed record Totals(long Placed, int Lost, int Doubled, long Errors);

    /// <summary>Half a second, with its longest order in milliseconds.</summary>
    internal sealed record Moment(double Longest);
}
