using System.Text;
using Etcd.Protocol.Errors;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Client.Tests.Auth;

/// <summary>Goal: sign-in survives any order of changes to the file and the cluster. Method: real files, and a token that is the password.</summary>
public sealed class PasswordFileTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly FakeLogger _log = new();
    private readonly PasswordFileSignIn _signIn;
    private string[] _valid = ["first"];
    private Action? _onRefusal;

    public PasswordFileTests() => _signIn = new PasswordFileSignIn(PasswordPath, AuthenticateAsync, _log);

    private string PasswordPath => _folder.File("password");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("utf-8", "", "")]
    [InlineData("utf-8", "", "\n")]
    [InlineData("utf-8", "\uFEFF", "\r\n")]
    [InlineData("utf-16", "\uFEFF", "\r\n")]
    [InlineData("utf-16BE", "\uFEFF", "\n\n")]
    public async Task Byte_order_marks_and_line_breaks_are_not_part_of_the_password(string encoding, string mark, string end)
    {
        _valid = [" pä;ss "];
        File.WriteAllBytes(PasswordPath, Encoding.GetEncoding(encoding).GetBytes(mark + _valid[0] + end));

        Assert.Equal(_valid[0], await SignInAsync());
    }

    [Theory]
    [InlineData(null, "does not exist")]
    [InlineData("\r\n", "is empty")]
    [InlineData("s\0e\0", "is neither UTF-8 nor UTF-16 with a byte order mark")]
    [InlineData("second", "has a password that the cluster refuses")]
    public async Task The_last_accepted_password_is_used_with_one_warning_until_the_file_has_a_valid_one(string? content, string problem)
    {
        await SignInAsync("first");
        File.Delete(PasswordPath);

        Assert.Equal("first", await SignInAsync(content));
        Assert.Equal("first", await SignInAsync());
        _valid = ["first", "second"];
        Assert.Equal("second", await SignInAsync("second"));

        Assert.Equal(
            $"The password file {PasswordPath} {problem}; still using the previous password.", Assert.Single(_log.Collector.GetSnapshot()).Message);
    }

    [Fact]
    public async Task The_file_is_read_again_after_a_refusal()
    {
        _onRefusal = () => File.WriteAllText(PasswordPath, "first");

        Assert.Equal("first", await SignInAsync("fir"));
    }

    [Fact]
    public async Task The_cluster_may_switch_passwords_between_two_attempts()
    {
        await SignInAsync("first");
        _onRefusal = () => _valid = ["second"];

        Assert.Equal("second", await SignInAsync("second"));
    }

    [Fact]
    public async Task A_wrong_password_is_sent_once()
    {
        int refusals = 0;
        _onRefusal = () => refusals++;

        EtcdAuthException error = await Assert.ThrowsAsync<EtcdAuthException>(() => SignInAsync("wrong"));

        Assert.Equal((EtcdErrorId.AuthFailed, 1), (error.ErrorId, refusals));
    }

    [Fact]
    public async Task A_swapped_symbolic_link_is_followed()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Symbolic links need a privilege.");
        _valid = ["first", "second"];
        File.CreateSymbolicLink(PasswordPath, "..data/password");
        foreach (string version in _valid)
        {
            Directory.CreateDirectory(_folder.File(version));
            File.WriteAllText(_folder.File($"{version}/password"), version);
            File.Delete(_folder.File("..data"));
            Directory.CreateSymbolicLink(_folder.File("..data"), version);

            Assert.Equal(version, await SignInAsync());
        }
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_call_fails_with_the_cause_and_without_the_content()
    {
        File.WriteAllText(PasswordPath, new string('s', 5000));
        await using var client = new EtcdClient($"Endpoints=http://app@127.0.0.1:1;PasswordFile={PasswordPath}");

        EtcdAuthException error = await Assert.ThrowsAsync<EtcdAuthException>(
            async () => await client.Kv.GetAsync("k", null, TestContext.Current.CancellationToken));

        Assert.Equal($"The password file {PasswordPath} is too long.", error.Message);
    }

    [Theory]
    [InlineData("PasswordFile=f")]
    [InlineData("Username=app;PasswordFile=''")]
    [InlineData("Username=app;Password=p;PasswordFile=f")]
    public void A_file_needs_a_user_and_no_other_password(string pairs) =>
        Assert.Contains("PasswordFile", Assert.Single(EtcdClientOptions.Parse($"Endpoints=http://a;{pairs}").FindProblems()), StringComparison.Ordinal);

    private Task<string?> SignInAsync(string? content = null)
    {
        if (content is not null)
            File.WriteAllText(PasswordPath, content);
        return _signIn.SignInAsync(TestContext.Current.CancellationToken).AsTask();
    }

    private ValueTask<string?> AuthenticateAsync(string password, CancellationToken cancellation)
    {
        if (_valid.Contains(password))
            return new(password);
        _onRefusal?.Invoke();
        throw ErrorMapper.FromTable(EtcdErrors.AuthFailed, null, null, changes: false);
    }
}
