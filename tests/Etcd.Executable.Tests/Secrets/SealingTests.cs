using System.Security.Cryptography;
using System.Text;
using Etcd.CommandLine;
using Etcd.CommandLine.Output;
using Etcd.Configuration;
using Etcd.Ctl;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Secrets;

/// <summary>Goal: <c>config seal</c> seals exactly what was meant, in a standard format, with key files as tools write them.</summary>
public sealed partial class SealingTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly SecretMarkers _secretMarkers = new();
    private readonly RSA _key = RSA.Create(2048);
    private readonly string _private, _public;

    public SealingTests() =>
        (_private, _public) = (_folder.Write("orders.key", _key.ExportPkcs8PrivateKeyPem()), _folder.Write("orders.pem", _key.ExportSubjectPublicKeyInfoPem()));

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _key.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Key_files_may_have_CRLF_a_byte_order_mark_and_either_PKCS_format()
    {
        (string, string)[] formats = [(_key.ExportRSAPrivateKeyPem(), _key.ExportRSAPublicKeyPem()), (_key.ExportPkcs8PrivateKeyPem(), _key.ExportSubjectPublicKeyInfoPem())];
        foreach (Encoding encoding in (Encoding[])[Encoding.ASCII, Encoding.UTF8, Encoding.Unicode])
        {
            foreach ((string privatePem, string publicPem) in formats)
            {
                await File.WriteAllTextAsync(_private, (privatePem + "\n").ReplaceLineEndings("\r\n"), encoding, Cancel);
                await File.WriteAllTextAsync(_public, (publicPem + "\n").ReplaceLineEndings("\r\n"), encoding, Cancel);
                Assert.Equal("pw", Open(await SealAsync("pw")));
            }
        }
    }

    [Fact]
    public async Task A_line_end_is_sealed_only_on_request()
    {
        foreach (string input in (string[])["pw\n", "pw\r\n", "\uFEFFpw"])
            Assert.Equal("pw", Open(await SealAsync(input)));
        foreach (string input in (string[])["pw \r\n", "pw\n\n"])
            Assert.Contains("--keep-whitespace", await SealAsync(input, 1));
        Assert.Equal("pw\n", Open(await SealAsync("pw\n", 0, "--keep-whitespace")));
    }

    [Fact]
    public async Task Mistakes_name_their_cause_and_show_no_secret()
    {
        string secret = _secretMarkers["password"];
        _secretMarkers.Add("private key", _key.ExportPkcs8PrivateKeyPem().Split('\n')[9]);
        using var curve = ECDsa.Create();

        Assert.Contains("is empty", await SealAsync("\n", 1));
        Assert.Contains("already sealed", await SealAsync(await SealAsync(secret), 1));
        Assert.Contains("standard input", await SealAsync("", ExitCodes.BadArguments, secret));
        Assert.Contains("has a private key", await SealAsync(secret, 1, "--public-key", _private));
        Assert.Contains("not an RSA PUBLIC KEY", await SealAsync(secret, 1, "--public-key", _folder.Write("ec.pem", curve.ExportSubjectPublicKeyInfoPem())));
        Assert.Contains("not an RSA PRIVATE KEY", await SealAsync(secret, 1, "--reseal-with", _public));
        await SealAsync(secret, 1, "--reseal-with=" + Convert.ToBase64String(await File.ReadAllBytesAsync(_private, Cancel)));
        _secretMarkers.AssertNoLeak();
    }

    [Theory]
    [InlineData(100_000, false)]
    [InlineData(1_200_000, true)]
    public async Task A_value_that_exceeds_the_request_limit_once_sealed_gets_a_warning(int length, bool warns) =>
        Assert.Equal(warns, (await SealAsync(new string('x', length))).Contains("unless --max-request-bytes", StringComparison.Ordinal));

    [Fact]
    public async Task Tampering_with_any_byte_is_detected()
    {
        string value = await SealAsync("pw");
        foreach (int at in Enumerable.Range(0, value.Length))
            Assert.Throws<EtcdConfigurationException>(() => Open(value.Remove(at, 1).Insert(at, $"{(char)(value[at] ^ 1)}")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Needs("node", "npm")]
    public async Task Sealed_values_interoperate_with_jose()
    {
        CommandResult installed = await CapturedProcess.RunAsync(
            "npm", ["install", "--prefix", _folder.Path, "--ignore-scripts", "--no-audit", "jose@6.2.19"], cancellation: Cancel);
        Assert.True(installed.ExitCode == 0, installed.Output);
        string script = _folder.Write("reply.mjs", """
            import * as jose from 'jose';
            import { readFileSync } from 'fs';
            const alg = 'RSA-OAEP-256', marker = 'sealed:jwe:';
            const secret = await jose.importPKCS8(readFileSync('orders.key', 'utf8'), alg);
            const { plaintext, protectedHeader } = await jose.compactDecrypt(process.argv[2].slice(marker.length), secret);
            const key = await jose.importSPKI(readFileSync('orders.pem', 'utf8'), alg);
            const kid = await jose.calculateJwkThumbprint(await jose.exportJWK(key));
            for (const enc of ['A256GCM', 'A128GCM']) {
              console.log(marker + await new jose.CompactEncrypt(Buffer.concat([plaintext, Buffer.from(' and back')]))
                .setProtectedHeader({ alg, enc, kid, etcd_setting: protectedHeader.etcd_setting }).encrypt(key));
            }
            """);

        CommandResult reply = await CapturedProcess.RunAsync("node", [script, await SealAsync("thére")], folder: _folder.Path, cancellation: Cancel);

        Assert.True(reply.ExitCode == 0, reply.Output);
        Assert.Equal("thére and back", Open(reply.Stdout.Split('\n')[0]));
        Assert.Contains("A256GCM", Assert.Throws<EtcdConfigurationException>(() => Open(reply.Stdout.Split('\n')[1])).Message);
    }

    private string Open(string value) => EtcdSealingKey.Open("connectionstrings:db", value, _private);

    private Task<string> SealAsync(string input, int exitCode = 0, params string[] flags) =>
        EtcdctlAsync(["config", "seal", "ConnectionStrings:Db", "--public-key", _public, .. flags], input, exitCode);

    private async Task<string> EtcdctlAsync(string[] arguments, string input = "", int exitCode = 0)
    {
        using MemoryStream given = new(Encoding.UTF8.GetBytes(input)), output = new();
        var terminal = new Terminal(new(given), new ByteOutput(output), new ByteOutput(output), new Dictionary<string, string>());
        int actual = await new EtcdctlCommand().RunAsync(arguments, terminal, Cancel);
        string text = Encoding.UTF8.GetString(output.ToArray());
        Assert.True(actual == exitCode, $"{string.Join(' ', arguments)} exited with {actual}: {text}");
        _secretMarkers.Search("etcdctl's output", text);
        return text.TrimEnd();
    }
}
