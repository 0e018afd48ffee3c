using Microsoft.AspNetCore.Builder;

namespace Etcd.Configuration.Tests.Rollouts.Harms;

/// <summary>A part of an application, and a change of one setting that breaks it. Its two instances share this object.</summary>
/// <param name="Key">The setting, with colons.</param>
/// <param name="Good">Its stored value.</param>
/// <param name="Bad">The candidate.</param>
public sealed record Harm(string Key, string Good, string Bad)
{
    /// <summary>Adds services. The builder already has Kestrel, routing, the settings and an <c>IEtcdClient</c>.</summary>
    public Action<WebApplicationBuilder> Add { get; init; } = static _ => { };

    public Action<WebApplication> Map { get; init; } = static _ => { };

    /// <summary>Maps a further server, which both instances may call. <c>{backend}</c> in a value stands for its URL, and so does the setting <c>Backend</c>.</summary>
    public Action<WebApplication> MapBackend { get; init; } = static _ => { };

    /// <summary>Other stored settings.</summary>
    public Dictionary<string, string> Settings { get; init; } = [];

    /// <summary>Whether the instances and their clients speak only HTTP/2, without TLS.</summary>
    public bool UsesHttp2 { get; init; }

    /// <summary>
    /// The oracle: whether a user of an instance is satisfied, or the work's output is right. It is called 20 times a second for each instance,
    /// also while earlier calls are open. An exception means no. The client has the instance's address, and follows no redirects.
    /// </summary>
    public Func<HttpClient, CancellationToken, Task<bool>> IsServed { get; init; } =
        static async (http, token) => await http.GetStringAsync(http.BaseAddress, token) == "ok";

    /// <summary>What the reason for the abort must contain.</summary>
    public string Reason { get; init; } = "";
}
