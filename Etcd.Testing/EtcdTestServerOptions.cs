using System.ComponentModel;
using Microsoft.Extensions.Logging;

namespace Etcd.Testing;

/// <summary>Options for a test server, or for each member of a test cluster. All are optional.</summary>
public sealed record EtcdTestServerOptions
{
    /// <summary>The port; 0 (the default) for a free one. The members of a cluster use this port and the following ones.</summary>
    public int Port { get; init; }

    /// <summary>A folder for the data, which is kept; null (the default) for a temporary one, which is deleted with the server.</summary>
    public string? DataDirectory { get; init; }

    /// <summary>The minimum level of the server's log messages. The default is none.</summary>
    public LogLevel LogLevel { get; init; } = LogLevel.None;

    /// <summary>Where the server logs; null (the default) for standard error, in etcd's format.</summary>
    public ILoggerProvider? LoggerProvider { get; init; }

    /// <summary>
    /// The clock by which leases expire and writes are timestamped, usually an <see cref="EtcdTestClock"/>; null (the default) for
    /// the system clock. The clients of this server use it too. Everything else in the server runs in real time, so requests are
    /// served while the clock stands still.
    /// </summary>
    /// <example>
    /// <code>
    /// var clock = new EtcdTestClock();
    /// await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new() { TimeProvider = clock });
    /// </code>
    /// </example>
    public TimeProvider? TimeProvider { get; init; }

    /// <summary>
    /// Whether clients connect with TLS. The server makes the certificates, which its connection string and clients refer to. False by default.
    /// </summary>
    public bool UseTls { get; init; }

    /// <summary>Whether clients also need a certificate. The server makes one for them. Implies <see cref="UseTls"/>. False by default.</summary>
    public bool RequireClientCertificate { get; init; }

    /// <summary>
    /// The password of the user <c>root</c>; null (the default) for a server without users. The server's connection string and clients sign in as
    /// root. For other users, see <see cref="EtcdTestServer.AddUserAsync"/>.
    /// </summary>
    [PasswordPropertyText(true)]
    public string? RootPassword { get; init; }

    /// <summary>Describes the options without the password, because test runners print their arguments.</summary>
    /// <returns>The description.</returns>
    public override string ToString() =>
        $"{nameof(EtcdTestServerOptions)} {new { Port, DataDirectory, LogLevel, UseTls, RequireClientCertificate, HasUsers = RootPassword is not null }}";
}
