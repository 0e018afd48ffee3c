using System.Net.Security;
using Etcd.Server.Diagnostics.ConnectionErrors;

namespace Etcd.Server.Tls;

/// <summary>
/// A TLS stream to another member that explains why the connection ends before the first answer. With TLS 1.3 the other member checks this one's
/// certificate after the handshake, and .NET on Linux sends no alert if it refuses it (dotnet/runtime#18837): this side sees only the end of the
/// stream.
/// </summary>
internal sealed class PeerSslStream(Stream connection) : SslStream(connection)
{
    /// <summary>Appended to the observed error.</summary>
    public const string Hint = " right after the TLS handshake: if the other member refuses this member's certificate, its log says why";

    private bool _hasAnswered;

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _hasAnswered || buffer.IsEmpty ? base.ReadAsync(buffer, cancellationToken) : ReadFirstAsync(buffer, cancellationToken);

    private async ValueTask<int> ReadFirstAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        int count;
        try
        {
            count = await base.ReadAsync(buffer, cancellation);
        }
        catch (IOException e) when (TlsErrorText.Of(e.InnerException ?? e) is null)
        {
            throw new ConnectionFailure(ConnectionErrorText.Of(e) + Hint, e);
        }

        _hasAnswered = count > 0;
        return _hasAnswered ? count : throw new ConnectionFailure("EOF" + Hint, new EndOfStreamException());
    }
}
