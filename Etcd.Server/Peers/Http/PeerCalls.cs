using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Leasepb;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Member = Etcd.Server.Membership.Member;

namespace Etcd.Server.Peers.Http;

/// <summary>Sends requests to other members over HTTP.</summary>
/// <param name="http">The connections.</param>
/// <param name="self">This member.</param>
internal sealed class PeerCalls(PeerHttp http, PeerIdentity self) : IPeerCalls
{
    private const int PreparedBufferBytes = 256 * 1024;

    // A race here costs only one extra batch.
    private LeaseRenewalBatcher Renewals =>
        field ??= new(RenewOneAsync, (url, ids, stop) => PostLeaseAsync(url, PeerPaths.LeaseBatch, ids, stop), TimeProvider.System);

    /// <inheritdoc/>
    public Task<long[]> RenewAsync(IReadOnlyList<string> leaderUrls, LeaseId[] leases, CancellationToken cancellation) =>
        FirstAsync(leaderUrls, url => Renewals.RenewAsync(url, leases, cancellation), cancellation);

    /// <inheritdoc/>
    public Task<PeerLease> LeaseTimeToLiveAsync(
        IReadOnlyList<string> leaderUrls, LeaseId lease, bool withKeys, CancellationToken cancellation) => FirstAsync(
        leaderUrls,
        async url =>
        {
            var question = new LeaseInternalRequest { LeaseTimeToLiveRequest = new LeaseTimeToLiveRequest { ID = lease.Value, Keys = withKeys } };
            byte[] body = await PostLeaseAsync(url, PeerPaths.LeasesInternal, question.ToByteArray(), cancellation);
            LeaseTimeToLiveResponse? answer = LeaseInternalResponse.Parser.ParseFrom(body).LeaseTimeToLiveResponse;
            return answer?.ID == lease.Value
                ? new PeerLease(answer.TTL, answer.GrantedTTL, [.. answer.Keys.Select(k => k.Memory)])
                : throw new PeerCallException("lease: TTL id mismatch");
        },
        cancellation);

    /// <inheritdoc/>
    public Task<IReadOnlyList<Member>> PromoteAsync(
        IReadOnlyList<string> leaderUrls, MemberId learner, string? token, CancellationToken cancellation) =>
        PromoteAsync(leaderUrls, PeerPaths.Promote, learner, token, cancellation);

    /// <inheritdoc/>
    public Task<PeerHash> HashKvAsync(IReadOnlyList<string> urls, long revision, CancellationToken cancellation) => FirstAsync(
        urls,
        async url =>
        {
            using HttpRequestMessage request = http.NewRequest(HttpMethod.Get, url, PeerPaths.HashKv);
            request.Headers.TryAddWithoutValidation(PeerHeaders.ClusterId, self.ClusterText);
            request.Content = new ByteArrayContent(PeerJson.HashRequest(revision));
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
            (int status, byte[] body, _) = await SendAsync(request, cancellation);
            string text = status == 200 ? "" : Encoding.UTF8.GetString(body);
            return status switch
            {
                200 => PeerJson.ReadHash(body),
                400 when text.Contains("required revision has been compacted", StringComparison.Ordinal) => throw EtcdErrors.Compacted.ToException(),
                400 when text.Contains("required revision is a future revision", StringComparison.Ordinal) =>
                    throw EtcdErrors.FutureRevision.ToException(),
                412 when text.Contains(PeerAdmission.ClusterMismatch, StringComparison.Ordinal) => throw EtcdErrors.ClusterIdMismatch.ToException(),
                _ => throw new PeerCallException($"unknown error: {text.TrimEnd('\n')}"),
            };
        },
        cancellation);

    /// <inheritdoc/>
    public Task<PeerMembers> MembersAsync(IReadOnlyList<string> urls, CancellationToken cancellation) => FirstAsync(
        urls,
        async url =>
        {
            (byte[] body, HttpResponseHeaders headers) = await GetAsync(url, PeerPaths.Members, cancellation);
            IReadOnlyList<Member> members = PeerJson.ReadMembers(body);
            return ClusterOf(headers) is { } cluster && members.Count > 0
                ? new PeerMembers(cluster, members)
                : throw new PeerCallException("failed to get raft cluster member(s) from the given URLs");
        },
        cancellation);

    /// <inheritdoc/>
    public Task<PeerVersions> VersionAsync(IReadOnlyList<string> urls, CancellationToken cancellation) => FirstAsync(
        urls,
        async url => PeerJson.ReadVersions((await GetAsync(url, PeerPaths.Version, cancellation)).Body),
        cancellation);

    /// <inheritdoc/>
    public Task<bool> IsDowngradeEnabledAsync(IReadOnlyList<string> urls, CancellationToken cancellation) => FirstAsync(
        urls,
        async url =>
        {
            (byte[] body, _) = await GetAsync(url, PeerPaths.DowngradeEnabled, cancellation);
            return bool.TryParse(Encoding.UTF8.GetString(body), out bool enabled)
                ? enabled
                : throw new PeerCallException("failed to convert response");
        },
        cancellation);

    /// <inheritdoc/>
    public Task<FirstStartResponse> AskFirstStartAsync(
        IReadOnlyList<string> urls, FirstStartRequest question, CancellationToken cancellation) => FirstAsync(
        urls,
        async url =>
        {
            (int status, byte[] body, _) = await PostAsync(url, PeerPaths.FirstStart, PeerJson.FirstStart(question), cancellation);
            if (status == 200)
                return PeerJson.ReadFirstStartResponse(body);

            if (status != 404)
                throw Unexpected(status, url, PeerPaths.FirstStart, body);

            // etcd creates its data immediately, so nothing has been agreed on until one member has published its URLs.
            IReadOnlyList<Member> members = (await MembersAsync([url], cancellation)).Members;
            return new FirstStartResponse(
                IsEmpty: members.All(static m => m.ClientUrls.Count == 0),
                HasTakenPart: members.Any(m => m.Id == question.Member && m.ClientUrls.Count > 0));
        },
        cancellation);

    /// <inheritdoc/>
    public Task<ReplacementResponse> ReplaceAsync(
        IReadOnlyList<string> urls, ReplacementRequest request, CancellationToken cancellation) => FirstAsync(
        urls,
        async url =>
        {
            (int status, byte[] body, HttpResponseHeaders headers) = await PostAsync(
                url, PeerPaths.Replacement, PeerJson.ReplacementRequest(request), cancellation);
            string text = status == 200 ? "" : Encoding.UTF8.GetString(body).TrimEnd('\n');
            return status switch
            {
                200 =>
                    PeerJson.ReadReplacement(body, ClusterOf(headers) ?? throw new PeerCallException($"the response has no {PeerHeaders.ClusterId}")),
                404 => throw new NotSupportedException("a member that runs etcd cannot replace another one"),
                409 => throw new ReplacementException(text, isFinal: false),
                410 => throw new ReplacementException(text, isFinal: true),
                _ => throw Unexpected(status, url, PeerPaths.Replacement, body),
            };
        },
        cancellation);

    /// <inheritdoc/>
    public Task PromoteReplacementAsync(IReadOnlyList<string> leaderUrls, MemberId learner, CancellationToken cancellation) =>
        PromoteAsync(leaderUrls, PeerPaths.ReplacementPromote, learner, null, cancellation);

    /// <inheritdoc/>
    public Task<PeerState> StateAsync(IReadOnlyList<string> urls, CancellationToken cancellation) => FirstAsync(
        urls,
        async url =>
        {
            using HttpRequestMessage request = http.NewRequest(HttpMethod.Get, url, PeerPaths.State, self);
            // Return after the headers.
            HttpResponseMessage answer = await AskAsync(request, cancellation);
            try
            {
                if (answer.StatusCode == HttpStatusCode.TooManyRequests)
                    throw new PeerBusyException();

                if ((int)answer.StatusCode != 200)
                {
                    byte[] body = await PeerResponseReader.ReadAsync(answer, Limits.PeerResponseBytesMax, cancellation);
                    throw Unexpected((int)answer.StatusCode, url, PeerPaths.State, body);
                }

                return new PeerState(
                    new LogIndex(Number(answer.Headers, PeerHeaders.StateIndex)),
                    new Term(Number(answer.Headers, PeerHeaders.StateTerm)),
                    await answer.Content.ReadAsStreamAsync(cancellation),
                    answer)
                {
                    Bytes = answer.Headers.TryGetValues(PeerHeaders.StateBytes, out IEnumerable<string>? bytes)
                        && long.TryParse(bytes.First(), NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : 0,
                };
            }
            catch
            {
                answer.Dispose();
                throw;
            }
        },
        cancellation);

    /// <inheritdoc/>
    public Task HoldStateAsync(
        IReadOnlyList<string> urls, PreparedStateName name, long bytes, Func<Stream> open, CancellationToken cancellation) => FirstAsync(
        urls,
        async url =>
        {
            using HttpRequestMessage request = http.NewRequest(HttpMethod.Post, url, PeerPaths.PreparedState, self);
            request.Headers.TryAddWithoutValidation(PeerHeaders.PreparedId, name.Id.ToString());
            request.Headers.TryAddWithoutValidation(PeerHeaders.PreparedHash, name.Sha256);
            request.Content = new StreamContent(open(), PreparedBufferBytes);
            request.Content.Headers.ContentLength = bytes;
            (int status, byte[] body, _) = await SendAsync(request, cancellation);
            string text = Encoding.UTF8.GetString(body).TrimEnd('\n');
            return status switch
            {
                204 => true,
                404 => throw new RestoreException(RestoreRefusal.NotSupported, "it runs etcd"),
                409 => throw new RestoreException(RestoreRefusal.NotNow, text),
                422 => throw new RestoreException(RestoreRefusal.Damaged, text),
                507 => throw new RestoreException(RestoreRefusal.NoSpace, text),
                _ => throw Unexpected(status, url, PeerPaths.PreparedState, body),
            };
        },
        cancellation);

    private static ulong? ClusterOf(HttpResponseHeaders headers) =>
        headers.TryGetValues(PeerHeaders.ClusterId, out IEnumerable<string>? values) && PeerIdentity.TryParseId(values.First(), out MemberId id)
            ? id.Value
            : null;

    private static PeerCallException Unexpected(int status, string url, string path, byte[] body) =>
        new($"unexpected http status {status} from {url}{path}: {Encoding.UTF8.GetString(body).TrimEnd('\n')}");

    private static ulong Number(HttpResponseHeaders headers, string name) =>
        headers.TryGetValues(name, out IEnumerable<string>? values)
        && ulong.TryParse(values.First(), NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) && number > 0
            ? number
            : throw new PeerCallException($"the response has no {name}");

    /// <summary>Tries the URLs in turn. A rejection is final; only a failed request moves on to the next URL.</summary>
    private static async Task<T> FirstAsync<T>(IReadOnlyList<string> urls, Func<string, Task<T>> call, CancellationToken cancellation)
    {
        Exception? last = null;
        foreach (string url in urls)
        {
            try
            {
                return await call(url);
            }
            catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
            {
                throw;
            }
            catch (Exception e) when (e is IOException or HttpRequestException
                or JsonException or InvalidProtocolBufferException or FormatException or OperationCanceledException)
            {
                cancellation.ThrowIfCancellationRequested();
                last = e;
            }
        }

        cancellation.ThrowIfCancellationRequested();
        throw last as PeerCallException ?? new PeerCallException(last is null ? "no URL to ask" : ConnectionErrorText.Of(last), last);
    }

    private Task<IReadOnlyList<Member>> PromoteAsync(
        IReadOnlyList<string> leaderUrls, string route, MemberId learner, string? token, CancellationToken cancellation) => FirstAsync(
        leaderUrls,
        async url =>
        {
            string path = route + learner.Value.ToString(CultureInfo.InvariantCulture);
            using HttpRequestMessage request = http.NewRequest(HttpMethod.Post, url, path);
            if (token is not null)
                request.Headers.TryAddWithoutValidation("Authorization", token);

            (int status, byte[] body, _) = await SendAsync(request, cancellation);
            string text = status == 200 ? "" : Encoding.UTF8.GetString(body);
            return status switch
            {
                200 => PeerJson.ReadMembers(body),
                404 => throw EtcdErrors.MemberNotFound.ToException(),
                408 => throw EtcdErrors.Timeout.ToException(),
                412 when text.Contains(EtcdErrors.LearnerNotReady.Text, StringComparison.Ordinal) => throw EtcdErrors.LearnerNotReady.ToException(),
                412 when text.Contains("can only promote a learner member", StringComparison.Ordinal) =>
                    throw EtcdErrors.MemberNotLearner.ToException(),
                _ => throw new PeerCallException($"member promote: unknown error({text.TrimEnd('\n')})"),
            };
        },
        cancellation);

    private async Task<long> RenewOneAsync(string url, LeaseId lease, CancellationToken cancellation)
    {
        byte[] answer = await PostLeaseAsync(url, PeerPaths.Leases, new LeaseKeepAliveRequest { ID = lease.Value }.ToByteArray(), cancellation);
        LeaseKeepAliveResponse renewed = LeaseKeepAliveResponse.Parser.ParseFrom(answer);
        return renewed.ID == lease.Value ? renewed.TTL : throw new PeerCallException("lease: renew id mismatch");
    }

    private async Task<byte[]> PostLeaseAsync(string url, string path, byte[] question, CancellationToken cancellation)
    {
        using HttpRequestMessage request = http.NewRequest(HttpMethod.Post, url, path);
        request.Content = new ByteArrayContent(question);
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/protobuf");
        (int status, byte[] body, _) = await SendAsync(request, cancellation);
        return status switch
        {
            200 => body,
            404 => throw EtcdErrors.LeaseNotFound.ToException(),
            408 => throw EtcdErrors.TimeoutWaitAppliedIndex.ToException(),
            _ => throw new PeerCallException($"lease: unknown error({Encoding.UTF8.GetString(body).TrimEnd('\n')})"),
        };
    }

    private async Task<(byte[] Body, HttpResponseHeaders Headers)> GetAsync(string url, string path, CancellationToken cancellation)
    {
        using HttpRequestMessage request = http.NewRequest(HttpMethod.Get, url, path);
        (int status, byte[] body, HttpResponseHeaders headers) = await SendAsync(request, cancellation);
        return status == 200
            ? (body, headers)
            : throw Unexpected(status, url, path, body);
    }

    private async Task<(int Status, byte[] Body, HttpResponseHeaders Headers)> PostAsync(
        string url, string path, byte[] json, CancellationToken cancellation)
    {
        using HttpRequestMessage request = http.NewRequest(HttpMethod.Post, url, path);
        request.Content = new ByteArrayContent(json);
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        return await SendAsync(request, cancellation);
    }

    /// <summary>Sends a request. If it fails or is cancelled, the error includes the request, as with Go's client.</summary>
    private async Task<HttpResponseMessage> AskAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        try
        {
            return await http.Requests.SendAsync(request, cancellation);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            string asked = $"{(request.Method == HttpMethod.Get ? "Get" : "Post")} \"{request.RequestUri}\"";
            throw cancellation.IsCancellationRequested
                ? new OperationCanceledException($"{asked}: context deadline exceeded", e, cancellation)
                : new ConnectionFailure($"{asked}: {ConnectionErrorText.OfRequest(e, request.RequestUri!.GetLeftPart(UriPartial.Authority))}", e);
        }
    }

    private async Task<(int Status, byte[] Body, HttpResponseHeaders Headers)> SendAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        using HttpResponseMessage answer = await AskAsync(request, cancellation);
        byte[] body = await PeerResponseReader.ReadAsync(answer, Limits.PeerResponseBytesMax, cancellation);
        return ((int)answer.StatusCode, body, answer.Headers);
    }
}
