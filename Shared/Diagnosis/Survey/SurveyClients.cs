using Etcd.Client;

namespace Etcd.Ctl.Diagnosis.Survey;

/// <summary>
/// The client for each endpoint. A shared client would repeat a failing sign-in for one endpoint after another, and report one member's failure for
/// all. So with a password, each given endpoint has its own.
/// </summary>
internal sealed class SurveyClients(EtcdClient shared, EtcdClientOptions options) : IAsyncDisposable
{
    private readonly Dictionary<string, EtcdClient> _own = options.Password is null ? [] : options.Endpoints.Distinct().ToDictionary(
        static endpoint => endpoint,
        endpoint => new EtcdClient(new EtcdClientOptions
        {
            Endpoints = { endpoint },
            Username = options.Username,
            Password = options.Password,
            Tls = options.Tls,
            Timeout = options.Timeout,
            ConnectTimeout = options.ConnectTimeout,
        }));

    /// <summary>A given endpoint that has accepted the user. Advertised URLs get its token, and never the password.</summary>
    public string? SignedInAt { get; set; }

    public EtcdClient this[string endpoint] => _own.GetValueOrDefault(endpoint) ?? _own.GetValueOrDefault(SignedInAt ?? "") ?? shared;

    public async ValueTask DisposeAsync()
    {
        foreach (EtcdClient client in _own.Values)
            await client.DisposeAsync();
    }
}
