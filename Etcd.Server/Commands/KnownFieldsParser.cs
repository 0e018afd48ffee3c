using Google.Protobuf;

namespace Etcd.Server.Commands;

/// <summary>
/// Parses commands from the log, discarding unknown fields. etcd passes on a client's unknown fields, and keeping one takes
/// fifty times its length in memory.
/// </summary>
internal static class KnownFieldsParser
{
    public static T ParseKnown<T>(this MessageParser<T> parser, ReadOnlySpan<byte> message)
        where T : IMessage<T> => parser.WithDiscardUnknownFields(true).ParseFrom(message);
}
