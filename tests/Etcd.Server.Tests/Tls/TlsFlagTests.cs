using System.Net.Security;
using System.Security.Authentication;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Tls;

namespace Etcd.Server.Tests.Tls;

/// <summary>Goal: the flags for TLS versions and cipher suites work as in etcd, or are refused where the system lacks them.</summary>
public sealed class TlsFlagTests
{
    [Theory]
    [InlineData(SslProtocols.Tls12 | SslProtocols.Tls13)]
    [InlineData(SslProtocols.Tls13, "--tls-min-version=TLS1.3")]
    [InlineData(SslProtocols.Tls12, "--tls-max-version=TLS1.2")]
    public void Versions_are_those_of_the_flags(SslProtocols expected, params string[] flags)
    {
        if (OperatingSystem.IsMacOS() && expected == SslProtocols.Tls13)
            Assert.Throws<FlagException>(Parse);
        else
            Assert.Equal(expected, TlsRules.Of(Parse()).Protocols);

        ServerOptions Parse() => ServerFlags.Parse(flags, new Dictionary<string, string>()).Options;
    }

    /// <summary>Nobody can choose among those of TLS 1.3, in Go.</summary>
    [Fact]
    public void Cipher_suites_are_those_of_the_flag_and_of_tls_13()
    {
        if (OperatingSystem.IsWindows())
        {
            Assert.Skip("Windows does not let a program choose cipher suites.");
            return;
        }

        ServerOptions options = ServerFlags.Parse(
            ["--cipher-suites", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305"], new Dictionary<string, string>()).Options;
        Assert.Null(TlsRules.Of(new ServerOptions()).Ciphers);
        Assert.Equal(
            [
                TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TlsCipherSuite.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
                TlsCipherSuite.TLS_AES_128_GCM_SHA256, TlsCipherSuite.TLS_AES_256_GCM_SHA384, TlsCipherSuite.TLS_CHACHA20_POLY1305_SHA256,
            ],
            TlsRules.Of(options).Ciphers!.AllowedCipherSuites);
    }

    [Theory]
    [InlineData("unexpected TLS version \"TLS1.1\" (must be one of: TLS1.2, TLS1.3)", "--tls-min-version=TLS1.1")]
    [InlineData("min version (TLS1.3) is greater than max version (TLS1.2)", "--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2")]
    public void Unsupported_versions_are_rejected(string problem, params string[] flags) => AssertRejected(problem, flags);

    [Theory]
    [InlineData("unexpected TLS cipher suite \"5\"", "--cipher-suites=5")]
    [InlineData(
        "cipher suites cannot be configured when only TLS1.3 is enabled",
        "--tls-min-version=TLS1.3",
        "--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256")]
    public void Unsupported_cipher_suites_are_rejected(string problem, params string[] flags) =>
        AssertRejected(OperatingSystem.IsWindows() ? "Windows does not let a program choose cipher suites" : problem, flags);

    private static void AssertRejected(string problem, string[] flags) => Assert.Contains(
        problem, Assert.Throws<FlagException>(() => ServerFlags.Parse(flags, new Dictionary<string, string>())).Message, StringComparison.Ordinal);
}
