using System.Buffers.Binary;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;

namespace Etcd.Bench.Profile.Bare;

/// <summary>Answers each call with a message as long as that of a range, without the gRPC library.</summary>
internal static class Echo
{
    private const int PrefixBytes = 5;
    private const int MessageBytes = 300;

    private static readonly byte[] Answer = NewAnswer();

    public static async Task AnswerAsync(HttpContext http)
    {
        ReadResult read;
        do
        {
            read = await http.Request.BodyReader.ReadAsync();
            http.Request.BodyReader.AdvanceTo(read.Buffer.End);
        }
        while (!read.IsCompleted);

        // Nothing is flushed before the end, so that headers, message and trailers are sent together.
        http.Response.ContentType = "application/grpc";
        await http.Response.StartAsync();
        Answer.CopyTo(http.Response.BodyWriter.GetSpan(Answer.Length));
        http.Response.BodyWriter.Advance(Answer.Length);
        http.Response.AppendTrailer("grpc-status", "0");
    }

    private static byte[] NewAnswer()
    {
        byte[] answer = new byte[PrefixBytes + MessageBytes];
        BinaryPrimitives.WriteInt32BigEndian(answer.AsSpan(1), MessageBytes);
        return answer;
    }
}
