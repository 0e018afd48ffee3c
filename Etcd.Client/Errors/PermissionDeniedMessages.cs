using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Client;

/// <summary>Adds the operation, the user and the keys to etcd's "permission denied" error, which names none of them.</summary>
internal static class PermissionDeniedMessages
{
    private const int RangesMax = 5;
    private const int TextCharsMax = 200;

    /// <param name="failure">Any failure. A failure other than "permission denied" is returned unchanged.</param>
    /// <param name="operation">The operation's name in spans.</param>
    /// <param name="request">
    /// The request as it was sent, including the namespace that a permission must cover; null if it has no keys.
    /// </param>
    /// <param name="options">The client's options.</param>
    /// <param name="token">The current token.</param>
    public static EtcdException Explain(EtcdException failure, string operation, object? request, EtcdClientOptions options, string? token)
    {
        if (failure.ErrorId != EtcdErrorId.PermissionDenied || failure.MessageWithoutKeys != failure.Message)
            return failure;

        // The server does not say which part of a transaction it has refused.
        string[] ranges = [.. RangesOf(request).Distinct().Select(Describe)];
        string keys = ranges.Length == 0 ? "" : "; " + string.Join(", ", ranges.Take(RangesMax));
        string more = ranges.Length > RangesMax ? $" and {ranges.Length - RangesMax} more" : "";
        return ErrorMapper.Make(Failure.Of(failure) with
        {
            Message = $"{failure.Message} (operation {operation}; {UserOf(options, token)}{keys}{more})",
            MessageWithoutKeys = failure.Message,
        });
    }

    private static IEnumerable<EtcdRange> RangesOf(object? request) => request switch
    {
        RangeRequest read => [RangeOf(read.Key, read.RangeEnd)],
        PutRequest put => [RangeOf(put.Key, ByteString.Empty)],
        DeleteRangeRequest delete => [RangeOf(delete.Key, delete.RangeEnd)],
        WatchCreateRequest watch => [RangeOf(watch.Key, watch.RangeEnd)],
        TxnRequest txn => txn.Compare.Select(static condition => RangeOf(condition.Key, condition.RangeEnd)).Concat(txn.Success.Concat(txn.Failure)
            .SelectMany(static op => RangesOf(op.RequestRange ?? op.RequestPut ?? op.RequestDeleteRange ?? (object)op.RequestTxn))),
        _ => [],
    };

    private static EtcdRange RangeOf(ByteString start, ByteString end) => EtcdRange.FromWire(start.Memory, end.Memory);

    private static string Describe(EtcdRange range) =>
        range.IsSingle ? $"key {Quote(range.Start.ToString())}"
        : range == EtcdRange.All ? "all keys"
        : range == EtcdRange.Prefix(range.Start) ? $"prefix {Quote(range.Start.ToString())}"
        : $"range {Quote(range.ToString())}";

    // The server maps a token or a certificate to a user, so the client can name only what it presents.
    private static string UserOf(EtcdClientOptions options, string? token) =>
        options.Username is { } user ? $"user {Quote(user)}"
        : TokenLifetime.SubjectOf(token) is { } subject ? $"token of {Quote(subject)}"
        : (options.Token ?? options.TokenFile ?? (object?)options.TokenProvider) is not null ? "the user of the token"
        : options.Tls?.ClientCertificate is { } certificate ? $"certificate of {Quote(certificate.GetNameInfo(X509NameType.SimpleName, false))}"
        : options.Tls?.CertFile is { } file ? $"certificate {Quote(file)}"
        : "no user";

    // Sanitize the text, because messages end up in logs and terminals.
    private static string Quote(string text) =>
        "'" + string.Concat(text.Take(TextCharsMax).Select(static c => char.IsControl(c) ? "\\x" + ((int)c).ToString("x2", CultureInfo.InvariantCulture) : $"{c}"))
        + (text.Length > TextCharsMax ? "...'" : "'");
}
