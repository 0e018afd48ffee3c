using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Users;

/// <summary>Goal: passwords are asked for, and taken as they are. The rest is in the transcripts of Etcd.Interop.Tests. Method: a member in this process.</summary>
public sealed class UserCommandTests : IAsyncLifetime
{
    private CtlTestMember _member = null!;

    public async ValueTask InitializeAsync() => _member = await CtlTestMember.StartAsync();

    public ValueTask DisposeAsync() => _member.DisposeAsync();

    [Fact]
    public async Task A_new_password_is_asked_for_twice()
    {
        const string Asked = "Password of alice: \nType password of alice again for confirmation: \n";
        Assert.Equal(new CommandResult(128, Asked, "Error: given passwords are different\n"), await _member.RunAsync(["user", "add", "alice"], "one\ntwo\n"));
        Assert.Equal(new CommandResult(0, Asked + "User alice created\n", ""), await _member.RunAsync(["user", "add", "alice"], "one\none\n"));
        Assert.Equal(new CommandResult(0, Asked + "Password updated\n", ""), await _member.RunAsync(["user", "passwd", "alice"], "two\ntwo\n"));
    }

    [Fact]
    public async Task A_password_may_have_spaces_and_colons()
    {
        Assert.Equal(0, (await _member.RunAsync(["user", "add", "root", "--interactive=false"], "a b: c\r\n")).ExitCode);
        await _member.AskAsync("auth", "enable");

        Assert.Equal("root\n", await _member.AskAsync("user", "list", "--user", "root:a b: c"));
        Assert.Equal(2, (await _member.RunAsync(["user", "list", "--user", "root:a"])).ExitCode);
    }

    [Theory]
    [InlineData("--from-key and --prefix flags are mutually exclusive", "k", "--prefix", "--from-key")]
    [InlineData("unexpected endkey argument with --prefix flag", "k", "l", "--prefix")]
    [InlineData("unexpected endkey argument with --from-key flag", "k", "l", "--from-key")]
    public async Task Keys_that_contradict_each_other_are_refused(string cause, params string[] keys) =>
        Assert.Equal(new CommandResult(128, "", $"Error: {cause}\n"), await _member.RunAsync(["role", "grant-permission", "r", "read", .. keys]));
}
