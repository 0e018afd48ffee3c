using Etcd.Protocol.Wire;

namespace Etcd.Server.Commands;

/// <summary>
/// Reads the envelope of a log entry (etcdserverpb.InternalRaftRequest) without allocating objects: the request's id and its one command,
/// given by field number and as a slice of the entry.
/// </summary>
/// <param name="RequestId">The id that a client's request waits for; zero if there is none.</param>
/// <param name="Field">
/// The command's field number; zero for an empty entry; <see cref="LegacyRequest.MethodField"/> if the entry is not an envelope but a
/// <see cref="LegacyRequest"/>, which is then the payload.
/// </param>
/// <param name="Payload">The encoded command.</param>
internal readonly record struct CommandReader(ulong RequestId, int Field, ReadOnlyMemory<byte> Payload)
{
    private const int HeaderField = 100;
    private const int IdField = 1;
    private const int HeaderIdField = 1;
    private const int HeaderUserField = 2;
    private const int HeaderAuthRevisionField = 3;

    /// <summary>The name of the user who sent the request, in UTF-8; empty if there is none.</summary>
    public ReadOnlyMemory<byte> User { get; init; }

    /// <summary>The auth revision at which the user was authenticated; zero if there is no user.</summary>
    public ulong AuthRevision { get; init; }

    /// <summary>When the request was proposed, in seconds of Unix time; zero if the entry has no time, as in those of etcd.</summary>
    public long Second { get; init; }

    /// <summary>Set if the client may retry the request.</summary>
    public RetryableWrite? Retryable { get; init; }

    /// <summary>Reads an entry's data. Skips unknown fields.</summary>
    /// <param name="data">The entry's data.</param>
    /// <exception cref="ProtoFormatException">The data is malformed, so the log is corrupt.</exception>
    public static CommandReader Read(ReadOnlyMemory<byte> data)
    {
        ulong requestId = 0;
        int field = 0;
        bool isLegacy = false;
        ReadOnlyMemory<byte> payload = default;
        ReadOnlyMemory<byte> header = default;
        var reader = new ProtoReader(data.Span);
        while (!reader.IsAtEnd)
        {
            uint tag = reader.ReadTag();
            int number = (int)(tag >> 3);
            bool isMessage = (ProtoWireType)(tag & 7) == ProtoWireType.LengthDelimited;
            if (number == HeaderField && isMessage)
            {
                ReadOnlySpan<byte> bytes = reader.ReadBytes(out int offset);
                header = data.Slice(offset, bytes.Length);
            }
            else if (number == IdField && !isMessage)
            {
                // Entries from before the header existed have their id here.
                requestId = reader.ReadVarint();
            }
            else if (isMessage)
            {
                ReadOnlySpan<byte> bytes = reader.ReadBytes(out int offset);
                isLegacy |= number == LegacyRequest.MethodField;
                (field, payload) = (number, data.Slice(offset, bytes.Length));
            }
            else
            {
                reader.Skip(tag);
            }
        }

        return isLegacy
            ? new CommandReader(requestId, LegacyRequest.MethodField, data)
            : new CommandReader(requestId, field, payload).WithHeader(header);
    }

    /// <summary>As <see cref="Read"/>, for callers that do not decide whether the entry can be applied: malformed data reads as empty.</summary>
    public static CommandReader Peek(ReadOnlyMemory<byte> data)
    {
        try
        {
            return Read(data);
        }
        catch (ProtoFormatException)
        {
            return default;
        }
    }

    /// <summary>Reads only the field number of an entry's command, for metrics. Zero if there is none.</summary>
    /// <param name="data">The entry's data.</param>
    public static int PeekField(ReadOnlySpan<byte> data)
    {
        try
        {
            var reader = new ProtoReader(data);
            while (!reader.IsAtEnd)
            {
                uint tag = reader.ReadTag();
                int number = (int)(tag >> 3);
                if (number is not (HeaderField or IdField))
                    return number;

                reader.Skip(tag);
            }
        }
        catch (ProtoFormatException)
        {
            // This method does not decide whether the entry can be applied.
        }

        return 0;
    }

    private CommandReader WithHeader(ReadOnlyMemory<byte> header)
    {
        ulong id = 0;
        ReadOnlyMemory<byte> user = default;
        ulong revision = 0;
        long second = 0;
        RetryableWrite? retryable = null;
        var reader = new ProtoReader(header.Span);
        while (!reader.IsAtEnd)
        {
            uint tag = reader.ReadTag();
            if (tag == ProtoWriter.Tag(HeaderIdField, ProtoWireType.Varint))
            {
                id = reader.ReadVarint();
            }
            else if (tag == ProtoWriter.Tag(HeaderUserField, ProtoWireType.LengthDelimited))
            {
                ReadOnlySpan<byte> name = reader.ReadBytes(out int offset);
                user = header.Slice(offset, name.Length);
            }
            else if (tag == ProtoWriter.Tag(HeaderAuthRevisionField, ProtoWireType.Varint))
            {
                revision = reader.ReadVarint();
            }
            else if (tag == ProtoWriter.Tag(RaftCommand.TimeField, ProtoWireType.Varint))
            {
                second = Math.Max(0, reader.ReadInt64());
            }
            else if (tag == ProtoWriter.Tag(RetryableWrite.HeaderField, ProtoWireType.LengthDelimited))
            {
                retryable = RetryableWrite.Read(reader.ReadBytes());
            }
            else
            {
                reader.Skip(tag);
            }
        }

        // Entries from before the header existed have their id outside it.
        return this with { RequestId = id == 0 ? RequestId : id, User = user, AuthRevision = revision, Second = second, Retryable = retryable };
    }
}
