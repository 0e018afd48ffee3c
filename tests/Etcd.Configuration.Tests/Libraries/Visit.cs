using System.Net;
using Microsoft.AspNetCore.Builder;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>What a client got from an instance.</summary>
internal sealed record Observation(string Responses, bool IsServed)
{
    public override string ToString() => Responses;
}

/// <summary>One client's calls to an instance, over HTTP. It records each response, and is served if all have an expected status.</summary>
internal sealed class Visit(HttpClient http, WebApplication app)
{
    private readonly List<string> _responses = [];
    private bool _isServed = true;

    /// <summary>The addresses that the instance listens on now.</summary>
    public string[] Addresses => [.. app.Urls];

    public Observation Observation => new(string.Join(" | ", _responses), _isServed);

    public async Task GetAsync(params string[] paths)
    {
        foreach (string path in paths)
            await CallAsync(path);
    }

    /// <summary>Returns the response's body. With <paramref name="isSecret"/>, such as for a new token, only its status is recorded.</summary>
    public async Task<string> CallAsync(
        string path, string? token = null, HttpStatusCode alsoExpected = HttpStatusCode.OK, string? address = null, bool isSecret = false)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        if ((address ?? Addresses.FirstOrDefault()) is not { } listener)
            return Fail("not listening");

        using var request = new HttpRequestMessage(HttpMethod.Get, listener + path);
        request.Headers.Authorization = token is null ? null : new("Bearer", token);
        try
        {
            using HttpResponseMessage response = await http.SendAsync(request, cancellation);
            string body = await response.Content.ReadAsStringAsync(cancellation);
            _responses.Add($"{(int)response.StatusCode} {(isSecret ? "" : body)}".TrimEnd());
            _isServed &= response.IsSuccessStatusCode || response.StatusCode == alsoExpected;
            return body;
        }
        catch (HttpRequestException e)
        {
            return Fail(e.HttpRequestError.ToString());
        }
    }

    /// <summary>Records whether a page of another origin may read the response.</summary>
    public async Task GetFromAsync(string origin, string path)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Addresses[0] + path) { Headers = { { "Origin", origin } } };
        using HttpResponseMessage response = await http.SendAsync(request, TestContext.Current.CancellationToken);
        _responses.Add($"{origin}: {(int)response.StatusCode} {response.Headers.Contains("Access-Control-Allow-Origin")}");
        _isServed &= response.IsSuccessStatusCode;
    }

    private string Fail(string why)
    {
        _responses.Add(why);
        _isServed = false;
        return "";
    }
}
