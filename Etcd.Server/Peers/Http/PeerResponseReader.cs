using System.Net;
using System.Text;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers.Http;

/// <summary>Reads responses of other members.</summary>
internal static class PeerResponseReader
{
    private const int RefusalBytesMax = 4096;

    /// <summary>Reads a body of limited length.</summary>
    /// <exception cref="HttpRequestException">The body is longer.</exception>
    public static async Task<byte[]> ReadAsync(HttpResponseMessage answer, int bytesMax, CancellationToken cancellation)
    {
        using var body = new MemoryStream();
        using Stream from = await answer.Content.ReadAsStreamAsync(cancellation);
        byte[] piece = new byte[16 * 1024];
        int read;
        while ((read = await from.ReadAsync(piece, cancellation)) > 0)
        {
            if (body.Length + read > bytesMax)
                throw new HttpRequestException($"response body exceeds {bytesMax} bytes limit");

            body.Write(piece, 0, read);
        }

        return body.ToArray();
    }

    /// <summary>Logs why another member rejects this one (status 412), and returns the error text.</summary>
    public static async Task<string> RefusalAsync(PeerContext context, MemberId member, HttpResponseMessage answer, CancellationToken cancellation) =>
        Refusal(context, member, answer, await TextAsync(answer, cancellation));

    /// <summary>Checks that a posted message was accepted.</summary>
    /// <param name="context">The shared context.</param>
    /// <param name="member">The recipient.</param>
    /// <param name="from">
    /// The sender of the message. If this member only forwarded it, the recipient may reject the sender as removed, which does not concern this
    /// member.
    /// </param>
    /// <param name="answer">The response.</param>
    /// <param name="cancellation">Cancels the read.</param>
    /// <exception cref="HttpRequestException">The message was rejected; the text says why.</exception>
    public static async Task CheckPostAsync(
        PeerContext context, MemberId member, MemberId from, HttpResponseMessage answer, CancellationToken cancellation)
    {
        RequireSameHistory(context, answer);
        if (!IsTaken(answer))
            throw PostFailure(context, member, from, answer, await TextAsync(answer, cancellation));
    }

    /// <summary>Like <see cref="CheckPostAsync"/>, for this member's own messages, on a thread that may block.</summary>
    /// <exception cref="HttpRequestException">The message was rejected.</exception>
    public static void CheckPost(PeerContext context, MemberId member, HttpResponseMessage answer, CancellationToken cancellation)
    {
        RequireSameHistory(context, answer);
        if (IsTaken(answer))
            return;

        using Stream body = answer.Content.ReadAsStream(cancellation);
        byte[] text = new byte[RefusalBytesMax];
        int read = body.ReadAtLeast(text, text.Length, throwOnEndOfStream: false);
        throw PostFailure(context, member, context.Identity.Self, answer, Text(text.AsSpan(0, read)));
    }

    /// <summary>
    /// Checks the peer's incarnations and terms. Call it before acting on the status: another cluster's "removed" means nothing here.
    /// </summary>
    /// <exception cref="HttpRequestException">The peer has the same IDs, but another history.</exception>
    public static void RequireSameHistory(PeerContext context, HttpResponseMessage answer)
    {
        string? incarnations = HeaderOf(answer, PeerHeaders.Incarnations);
        if (incarnations is not null && context.Identity.Incarnations?.Admits(incarnations) == false)
            throw new HttpRequestException(PeerAdmission.IncarnationMismatch);

        if (HeaderOf(answer, PeerHeaders.Terms) is { } terms && context.Identity.History?.AdmitsResponse(terms) == false)
            throw new HttpRequestException(PeerAdmission.HistoryMismatch);

        if (incarnations is not null && answer.IsSuccessStatusCode)
            context.Identity.Incarnations?.Learn(incarnations);
    }

    /// <summary>Acts on a response that says that this member was removed, and returns the request's error.</summary>
    public static HttpRequestException OnRemoved(PeerContext context, HttpResponseMessage answer)
    {
        bool isFromEtcd = HeaderOf(answer, PeerHeaders.Incarnations) is null;
        if (!isFromEtcd && context.Identity.History?.BelievesRemoval(HeaderOf(answer, PeerHeaders.Terms)) == false)
            return new HttpRequestException(PeerAdmission.HistoryMismatch);

        context.Options.OnRemoved();
        return new HttpRequestException(ServerMember.RemovedText);
    }

    private static string? HeaderOf(HttpResponseMessage answer, string name) =>
        answer.Headers.TryGetValues(name, out IEnumerable<string>? values) ? values.First() : null;

    private static bool IsTaken(HttpResponseMessage answer) => answer.StatusCode == HttpStatusCode.NoContent;

    /// <summary>Reads a short text, without the line break that Go appends to errors.</summary>
    private static async Task<string> TextAsync(HttpResponseMessage answer, CancellationToken cancellation) =>
        Text(await ReadAsync(answer, RefusalBytesMax, cancellation));

    private static string Text(ReadOnlySpan<byte> body) => Encoding.UTF8.GetString(body).TrimEnd('\n');

    private static string Refusal(PeerContext context, MemberId member, HttpResponseMessage answer, string text)
    {
        switch (text)
        {
            case PeerAdmission.IncompatibleVersion:
                PeerLogMessages.OtherVersion(context.Log, context.Identity.Self.ToString(), member.ToString(), text);
                return text;
            case PeerAdmission.ClusterMismatch:
                string theirs = answer.Headers.TryGetValues(PeerHeaders.ClusterId, out IEnumerable<string>? values) ? values.First() : "";
                PeerLogMessages.OtherCluster(
                    context.Log, member.ToString(), theirs, context.Identity.Self.ToString(), context.Identity.ClusterText, text);
                return text;
            case PeerAdmission.IncarnationMismatch or PeerAdmission.HistoryMismatch or PeerAdmission.SecondProcess:
                return text;
            default:
                return $"unhandled error \"{text}\" when precondition failed";
        }
    }

    private static HttpRequestException PostFailure(PeerContext context, MemberId member, MemberId from, HttpResponseMessage answer, string text)
    {
        switch (answer.StatusCode)
        {
            case HttpStatusCode.PreconditionFailed:
                return new HttpRequestException(Refusal(context, member, answer, text));
            // The other text with this status means that a different member has this URL, which is no reason to stop.
            case HttpStatusCode.Forbidden when from == context.Identity.Self && text.Contains("removed member", StringComparison.Ordinal):
                return OnRemoved(context, answer);
            case HttpStatusCode.Forbidden:
                return new HttpRequestException(text);
            default:
                return new HttpRequestException(
                    $"unexpected http status {answer.ReasonPhrase} while posting to \"{answer.RequestMessage?.RequestUri}\"");
        }
    }
}
