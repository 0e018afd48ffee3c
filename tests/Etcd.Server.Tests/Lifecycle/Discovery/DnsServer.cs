using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Etcd.Server.Tests.Lifecycle.Discovery;

/// <summary>Answers questions for SRV and PTR records on a loopback port (RFC 1035, RFC 2782); for all others it has no records.</summary>
internal sealed class DnsServer : IDisposable
{
    private const int HeaderBytes = 12;
    private const ushort Ptr = 12;
    private const ushort Srv = 33;
    private const ushort Internet = 1;
    private const ushort ServerFailure = 2;
    private const ushort NoSuchName = 3;

    private readonly UdpClient _socket = new(new IPEndPoint(IPAddress.Loopback, 0));
    private readonly Dictionary<string, (string Host, ushort Port)[]> _records;
    private readonly Task _serving;

    public DnsServer(Dictionary<string, (string Host, ushort Port)[]> records)
    {
        _records = records;
        _serving = ServeAsync();
    }

    public IPEndPoint Address => (IPEndPoint)_socket.Client.LocalEndPoint!;

    /// <summary>A name for which the server reports a failure.</summary>
    public string? Failing { get; set; }

    public void Dispose()
    {
        _socket.Dispose();
        _serving.Wait();
    }

    private async Task ServeAsync()
    {
        try
        {
            while (true)
            {
                UdpReceiveResult question = await _socket.ReceiveAsync();
                await _socket.SendAsync(Answer(question.Buffer), question.RemoteEndPoint);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It is over.
        }
    }

    private byte[] Answer(byte[] question)
    {
        var labels = new List<string>();
        int at = HeaderBytes;
        for (int length = question[at]; length > 0; length = question[at])
        {
            labels.Add(Encoding.ASCII.GetString(question, at + 1, length));
            at += length + 1;
        }

        int end = at + 5; // the root label, the type, the class
        ushort type = BinaryPrimitives.ReadUInt16BigEndian(question.AsSpan(at + 1));
        (string Host, ushort Port)[] found = type is Srv or Ptr
            ? _records.GetValueOrDefault(string.Join('.', labels), [])
            : [];
        var answer = new List<byte>(question[..end]);
        answer[2] = 0x81; // an answer
        answer[3] = (byte)(0x80 | (string.Join('.', labels) == Failing ? ServerFailure : found.Length == 0 ? NoSuchName : 0));
        answer[7] = (byte)found.Length;
        answer[11] = 0; // no additional records, which a question may have
        foreach ((string host, ushort port) in found)
        {
            byte[] target = [.. host.Split('.').SelectMany(l => (byte[])[(byte)l.Length, .. Encoding.ASCII.GetBytes(l)]), 0];
            byte[] data = type == Ptr ? target : [.. Number(0), .. Number(0), .. Number(port), .. target];
            answer.AddRange([0xC0, HeaderBytes, .. Number(type), .. Number(Internet), 0, 0, 0, 60, .. Number((ushort)data.Length), .. data]);
        }

        return [.. answer];
    }

    private static byte[] Number(ushort value) => [(byte)(value >> 8), (byte)value];
}
