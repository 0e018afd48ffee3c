using System.Buffers.Text;
using System.Collections.Concurrent;
using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Restarts;

/// <summary>A process of Etcd.RestartedService, and the client that calls it while it is in service.</summary>
internal sealed class ServiceInstance(string name, string[] arguments) : IAsyncDisposable
{
    public const string FirstKey = "the-first-signing-key-of-the-tests", NextKey = "the-second-signing-key-of-the-tests";

    private const string Listening = "listening ";

    private static readonly string Executable = Path.Combine(Repository.OutputOf("tests/Etcd.RestartedService"), "Etcd.RestartedService");

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Patience };
    private readonly PeriodicTimer _pace = new(TimeSpan.FromMilliseconds(50));
    private readonly ConcurrentQueue<string> _responses = new();
    private Task _calling = Task.CompletedTask;

    public string Name => name;

    public CapturedProcess Process { get; } = CapturedProcess.Start(Executable, [$"--Instance={name}", "--urls=http://127.0.0.1:0", .. arguments]);

    /// <summary>What its client has got so far, such as "200 pay1.test".</summary>
    public IReadOnlyCollection<string> Responses => _responses;

    private string? Url => Process.StdoutLines.FirstOrDefault(static line => line.StartsWith(Listening, StringComparison.Ordinal))?[Listening.Length..];

    public async Task<bool> IsReadyAsync() => Url is not null && (await GetHealthAsync()).StartsWith("200", StringComparison.Ordinal);

    public Task<string> GetHealthAsync() => GetAsync("/health", FirstKey);

    public async Task<Behavior> ObserveAsync() => new(
        await GetAsync("/orders", FirstKey),
        AcceptsNextKey: (await GetAsync("/orders", NextKey)).StartsWith("200", StringComparison.Ordinal),
        AcceptsLongUrl: (await GetAsync($"/health?{new string('x', 10_000)}", FirstKey)).StartsWith("200", StringComparison.Ordinal));

    public void BeginCalls() => _calling = Task.Run(async () =>
    {
        do
            _responses.Enqueue(await GetAsync("/orders", FirstKey));
        while (await _pace.WaitForNextTickAsync());
    });

    /// <summary>Lets the last call finish first, as a load balancer does.</summary>
    public async Task StopAsync()
    {
        await EndCallsAsync();
        try
        {
            Process.Send(Signal.Terminate);
        }
        catch (Win32Exception) when (Process.HasExited)
        {
            // A successor can crash just as it is dropped.
        }

        await Process.WaitForExitAsync(CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        await EndCallsAsync();
        await Process.DisposeAsync();
        _http.Dispose();
    }

    public override string ToString() =>
        $"{name}: {string.Join(", ", Responses.CountBy(static response => response))}\n{string.Join('\n', Process.Lines.Where(static line => !line.Contains("   at ", StringComparison.Ordinal)).Take(20))}";

    private static string TokenOf(string key)
    {
        string signed = $"{Base64Url.EncodeToString("""{"alg":"HS256"}"""u8)}.{Base64Url.EncodeToString("""{"iss":"shop","aud":"orders","exp":9999999999}"""u8)}";
        return $"{signed}.{Base64Url.EncodeToString(HMACSHA256.HashData(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(signed)))}";
    }

    private Task EndCallsAsync()
    {
        _pace.Dispose();
        return _calling;
    }

    private async Task<string> GetAsync(string path, string key)
    {
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, Url + path) { Headers = { Authorization = new("Bearer", TokenOf(key)) } };
            using HttpResponseMessage response = await _http.SendAsync(request);
            return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}".TrimEnd();
        }
        catch (HttpRequestException e)
        {
            return $"failed: {e.HttpRequestError}";
        }
    }
}
