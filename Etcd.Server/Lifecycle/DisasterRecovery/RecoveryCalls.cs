using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Etcd.Server.Diagnostics.Causes;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>What came back from one member's address.</summary>
/// <param name="Name">The member's name.</param>
/// <param name="Urls">Its peer URLs.</param>
/// <param name="Report">Its report; null if there was none.</param>
internal sealed record Sighting(string Name, IReadOnlyList<string> Urls, MemberReport? Report)
{
    /// <summary>Why there was no report.</summary>
    public string Error { get; init; } = "";

    /// <summary>Whether a process responded that has no reports: an older release, etcd, or a member without --auto-bootstrap.</summary>
    public bool IsUnable { get; init; }
}

/// <summary>Calls <see cref="RecoveryEndpoint"/> with a member's peer credentials.</summary>
internal sealed class RecoveryCalls(ServerOptions options) : IDisposable
{
    // A member without a quorum first waits for a read to time out, and then reads its log.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly PeerHttp _http = ClusterBootstrap.Connect(options);

    /// <summary>Asks the listed members, and those that any of them knows. Sorted by name.</summary>
    public async Task<Sighting[]> SurveyAsync(CancellationToken cancellation)
    {
        List<Sighting> seen = [];
        List<Sighting> next = [.. ClusterBootstrap.Listed(options).Select(static m => new Sighting(m.Name, m.PeerUrls, null))];
        while (next.Count > 0)
        {
            seen.AddRange(await Task.WhenAll(next.Select(s => AskAsync(s, cancellation))));
            next = [];
            foreach (ReportedMember member in seen.SelectMany(static s => s.Report?.Members ?? []))
            {
                if (seen.Concat(next).Any(s => s.Report?.Member == member.Id || s.Urls.Intersect(member.Urls).Any()))
                    continue;

                bool isNamed = member.Name.Length > 0 && seen.Concat(next).All(s => s.Name != member.Name);
                next.Add(new Sighting(isNamed ? member.Name : new MemberId(member.Id).ToString(), member.Urls, null));
            }
        }

        return [.. seen.OrderBy(static s => s.Name, StringComparer.Ordinal)];
    }

    /// <summary>Asks one member. Throws only if cancelled.</summary>
    public async Task<Sighting> AskAsync(Sighting member, CancellationToken cancellation)
    {
        var silent = new Sighting(member.Name, member.Urls, null);
        try
        {
            (HttpStatusCode status, byte[] body) = await SendAsync(member.Urls, order: null, cancellation);
            return status == HttpStatusCode.OK
                ? silent with { Report = JsonSerializer.Deserialize(body, RecoveryJson.Default.MemberReport) }
                : silent with { IsUnable = true, Error = $"status {(int)status}" };
        }
        catch (JsonException e)
        {
            return silent with { IsUnable = true, Error = e.Message };
        }
        catch (PeerCallException e)
        {
            return silent with { Error = e.Message };
        }
    }

    /// <summary>Returns once the member has accepted the order.</summary>
    /// <exception cref="RecoveryException">It has refused.</exception>
    /// <exception cref="PeerCallException">It has not responded, and may have accepted.</exception>
    public async Task OrderAsync(Sighting member, RecoveryOrder order, CancellationToken cancellation)
    {
        (HttpStatusCode status, byte[] body) = await SendAsync(member.Urls, order, cancellation);
        if (status != HttpStatusCode.OK)
            throw new RecoveryException($"{member.Name} has refused: {Encoding.UTF8.GetString(body).TrimEnd()}");
    }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private async Task<(HttpStatusCode, byte[])> SendAsync(IReadOnlyList<string> urls, RecoveryOrder? order, CancellationToken cancellation)
    {
        string error = "it has no peer URL";
        foreach (string url in urls)
        {
            using CancellationTokenSource limit = ClusterBootstrap.Limit(Timeout, cancellation);
            using HttpRequestMessage request = _http.NewRequest(order is null ? HttpMethod.Get : HttpMethod.Post, url, PeerPaths.Recovery);
            if (order is not null)
                request.Content = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(order, RecoveryJson.Default.RecoveryOrder));

            try
            {
                using HttpResponseMessage response = await _http.Requests.SendAsync(request, limit.Token);
                return (response.StatusCode, await PeerAnswers.ReadAsync(response, Limits.PeerAnswerBytesMax, limit.Token));
            }
            catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
            {
                cancellation.ThrowIfCancellationRequested();
                error = limit.IsCancellationRequested ? $"{url}: timed out" : Cause.OfRequest(e, url);
            }
        }

        throw new PeerCallException(error);
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.KebabCaseLower, UseStringEnumConverter = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(MemberReport))]
[JsonSerializable(typeof(RecoveryOrder))]
internal sealed partial class RecoveryJson : JsonSerializerContext;
