using System.Text.Encodings.Web;
using System.Text.Json;
using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace Etcd.Server.Api.Gateway;

/// <summary>Formats the gateway's responses and errors as JSON, and maps gRPC statuses to HTTP statuses.</summary>
internal static class JsonResponseFormatter
{
    // An error may quote megabytes of the request, and the writer takes twelve bytes per character to escape a text.
    private const int ErrorCharsMax = 4096;

    // The response is JSON, not HTML: '+' and the like need no escapes.
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    public static ReadOnlyMemory<byte> Of(IMessage message) => Write(json => ProtoJsonWriter.Write(json, message), message.CalculateSize());

    /// <summary>One message of a stream: <c>{"result":...}</c>.</summary>
    public static ReadOnlyMemory<byte> OfResult(IMessage message) => Write(json =>
    {
        json.WriteStartObject();
        json.WritePropertyName("result");
        ProtoJsonWriter.Write(json, message);
        json.WriteEndObject();
    }, message.CalculateSize());

    /// <summary>
    /// An error: code and message, as in etcd v3.6 and v3.7, and the message again as "error" for clients made for v3.5 and
    /// before.
    /// </summary>
    public static ReadOnlyMemory<byte> OfError(Status status) => Write(json =>
    {
        json.WriteStartObject();
        json.WriteString("error", MessageOf(status));
        WriteStatus(json, status);
        json.WriteEndObject();
    });

    /// <summary>The error that ends a stream; has the field names of v3.5 and before as well as the current ones.</summary>
    public static ReadOnlyMemory<byte> OfStreamError(Status status) => Write(json =>
    {
        int http = HttpStatus(status);
        json.WriteStartObject();
        json.WriteStartObject("error");
        json.WriteNumber("grpc_code", (int)status.StatusCode);
        json.WriteNumber("http_code", http);
        json.WriteString("http_status", ReasonPhrases.GetReasonPhrase(http));
        WriteStatus(json, status);
        json.WriteEndObject();
        json.WriteEndObject();
    });

    /// <summary>The HTTP status for a gRPC status (google.rpc.Code's table).</summary>
    public static int HttpStatus(Status status) => status.StatusCode switch
    {
        // Over gRPC, etcd's clients know this error by its text. HTTP clients retry by the status.
        StatusCode.Unknown when status.Detail == EtcdErrors.TooManyRequests.Text => StatusCodes.Status429TooManyRequests,
        StatusCode.OK => StatusCodes.Status200OK,
        StatusCode.Cancelled => StatusCodes.Status499ClientClosedRequest,
        StatusCode.InvalidArgument or StatusCode.FailedPrecondition or StatusCode.OutOfRange => StatusCodes.Status400BadRequest,
        StatusCode.DeadlineExceeded => StatusCodes.Status504GatewayTimeout,
        StatusCode.NotFound => StatusCodes.Status404NotFound,
        StatusCode.AlreadyExists or StatusCode.Aborted => StatusCodes.Status409Conflict,
        StatusCode.PermissionDenied => StatusCodes.Status403Forbidden,
        StatusCode.Unauthenticated => StatusCodes.Status401Unauthorized,
        StatusCode.ResourceExhausted => StatusCodes.Status429TooManyRequests,
        StatusCode.Unimplemented => StatusCodes.Status501NotImplemented,
        StatusCode.Unavailable => StatusCodes.Status503ServiceUnavailable,
        _ => StatusCodes.Status500InternalServerError,
    };

    private static void WriteStatus(Utf8JsonWriter json, Status status)
    {
        json.WriteNumber("code", (int)status.StatusCode);
        json.WriteString("message", MessageOf(status));
    }

    private static string MessageOf(Status status) => status.Detail.Length <= ErrorCharsMax
        ? status.Detail
        : status.Detail[..(char.IsLowSurrogate(status.Detail[ErrorCharsMax]) ? ErrorCharsMax - 1 : ErrorCharsMax)] + "...";

    private static ReadOnlyMemory<byte> Write(Action<Utf8JsonWriter> write, int messageBytes = 0)
    {
        // Allow for the growth from base64, so that the buffer of a long text does not have to double.
        var text = new HeapBuffer((int)Math.Min(512 + (messageBytes * 3L / 2), Array.MaxLength));
        using var json = new Utf8JsonWriter(text, Options);
        write(json);
        json.Flush();
        return text.WrittenMemory;
    }
}
