using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting;

/// <summary><c>probe URL</c>: a health check for images without a shell. Exits with 0 or 1, the only codes that Docker allows.</summary>
internal static class ProbeCommand
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>Gets the URL, and prints the response or the failure.</summary>
    public static async Task<int> RunAsync(IReadOnlyList<string> arguments, TextWriter output)
    {
        if (arguments is not [var text] || !Uri.TryCreate(text, UriKind.Absolute, out Uri? url) || url.Scheme != Uri.UriSchemeHttp)
        {
            await output.WriteLineAsync($"Usage: {ProgramName.Server} probe http://HOST:PORT/readyz");
            return 1;
        }

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false }) { Timeout = Timeout };
        try
        {
            using HttpResponseMessage response = await http.GetAsync(url);
            await output.WriteAsync(await response.Content.ReadAsStringAsync());
            return response.IsSuccessStatusCode ? 0 : 1;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            await output.WriteLineAsync(e.Message);
            return 1;
        }
    }
}
