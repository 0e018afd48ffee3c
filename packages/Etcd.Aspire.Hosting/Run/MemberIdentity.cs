using System.Text.Json;

namespace Aspire.Hosting.Run;

/// <summary>
/// Tells a member from another etcd server on its client port, by the data directory in the command line that /debug/vars shows.
/// IDs would not do: they follow from the peer URLs and the token, which another AppHost's member may share. Thread-safe.
/// </summary>
internal sealed class MemberIdentity : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false })
    {
        Timeout = TimeSpan.FromSeconds(5),
    };

    /// <summary>Whether another server has the member's client port. Null if the request fails.</summary>
    public async Task<bool?> IsPortTakenAsync(EtcdMemberResource member, CancellationToken cancellationToken)
    {
        // With TLS, the cluster's own CA rules other servers out. A custom executable may rewrite the arguments.
        if (member.Parent is not { HasTls: false, Executable: null } || member.DataDirectory.Length == 0)
            return false;

        try
        {
            Variables? variables = await _http.GetFromJsonAsync<Variables>($"{member.Client.Url}/debug/vars", cancellationToken);
            return variables?.Cmdline is { } arguments && !arguments.Contains(member.DataDirectory);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or JsonException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return null;
        }
    }

    public void Dispose() => _http.Dispose();

    private sealed record Variables(string[]? Cmdline);
}
