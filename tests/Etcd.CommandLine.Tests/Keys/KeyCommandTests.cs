using System.Text;
using Etcd.Ctl;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Keys;

/// <summary>
/// Goal: what etcdctl 3.5.16 does not have, or cannot say, works too; the rest is in the transcripts of Etcd.Interop.Tests. Method: a member in this process.
/// </summary>
public sealed class KeyCommandTests : IAsyncLifetime
{
    private InProcessMember _member = null!;

    public async ValueTask InitializeAsync() => _member = await InProcessMember.StartAsync();

    public ValueTask DisposeAsync() => _member.DisposeAsync();

    [Theory]
    [InlineData("simple")]
    [InlineData("fields")]
    [InlineData("json")]
    [InlineData("protobuf")]
    [Trait("Category", "CI")]
    public async Task A_range_reads_the_same_in_parts(string format)
    {
        foreach (int i in Enumerable.Range(0, 20))
            await SucceedAsync("put", $"k{i:00}", new string('x', 10_000));

        string whole = await SucceedAsync("get", "--prefix", "k", "-w", format);
        Assert.True(whole.Length > 200_000);
        Assert.Equal(whole, await SucceedAsync("get", "--prefix", "k", "-w", format, "--stream"));
    }

    [Fact]
    public async Task Keys_and_values_may_be_any_bytes()
    {
        string key = RawText.Decode([0x6b, 0xff, 0xff]);
        string value = RawText.Decode([0x00, 0x80, 0x0a, 0xfe]);
        await SucceedAsync("put", key, value);
        await SucceedAsync("put", "l", "no");

        Assert.Equal($"{key}\n{value}\n", await SucceedAsync("get", key));
        Assert.Equal("\\x6b\\xff\\xff\n\\x00\\x80\\x0a\\xfe\n", await SucceedAsync("get", "--prefix", key, "--hex"));
        Assert.Equal($"SUCCESS\n\n{key}\n{value}\n", await SucceedAsync(["txn"], "value(\"k\\xff\\xff\") = \"\\x00\\x80\\n\\xfe\"\n\nget \"k\\xff\\xff\"\n\n\n"));
    }

    /// <summary>Windows PowerShell redirects output into such files.</summary>
    [Theory]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public async Task A_transaction_may_be_text_in_utf16_while_a_value_keeps_its_bytes(string encoding)
    {
        var wide = Encoding.GetEncoding(encoding);
        string WithMark(string text) => RawText.Decode([.. wide.GetPreamble(), .. wide.GetBytes(text)]);
        Assert.Equal("SUCCESS\n\nOK\n", await SucceedAsync(["txn"], WithMark("\r\nput schlüssel \"ਊ 価\"\r\n\r\n\r\n")));
        Assert.Equal("schlüssel\nਊ 価\n", await SucceedAsync("get", "schlüssel"));

        await SucceedAsync(["put", "k"], WithMark("v"));
        Assert.Equal($"k\n{WithMark("v")}\n", await SucceedAsync("get", "k"));
    }

    [Fact]
    public async Task A_lease_is_compared_by_the_id_that_etcdctl_shows()
    {
        string lease = (await SucceedAsync("lease", "grant", "1000")).Split(' ')[1];
        await SucceedAsync("put", "k", "v", $"--lease={lease}");

        Assert.StartsWith("SUCCESS", await SucceedAsync(["txn"], $"lease(\"k\") = \"{lease}\"\n\n\n\n"), StringComparison.Ordinal);
        Assert.StartsWith("FAILURE", await SucceedAsync(["txn"], "lease(\"k\") = \"7b\"\n\n\n\n"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("value(\"k\") ~ \"v\"\n", "malformed comparison: value(\"k\") ~ \"v\" (unknown relation ~)")]
    [InlineData("size(\"k\") = \"1\"\n", "malformed comparison: size(\"k\") = \"1\" (unknown target size)")]
    [InlineData("mod(\"k\") = \"x\"\n", "invalid txn compare request: mod(\"k\") = \"x\"")]
    [InlineData("\nput k\n", "put command needs 1 argument and input from stdin or 2 arguments")]
    [InlineData("\nput k v --nothing\n", "invalid txn request: put k v --nothing (unknown flag: --nothing)")]
    [InlineData("\nlist k\n", "invalid txn request: list k (unknown command \"list\")")]
    public async Task A_mistake_in_a_transaction_is_named_and_changes_nothing(string input, string cause)
    {
        CommandResult result = await RunAsync(["txn"], input + "\n\n\n");
        Assert.NotEqual(0, result.ExitCode);
        Assert.Equal($"Error: {cause}\n", result.Stderr);
        Assert.Equal("", await SucceedAsync("get", "--prefix", ""));
    }

    [Fact]
    public async Task A_transaction_may_be_written_with_an_editor_of_Windows()
    {
        Assert.Equal("SUCCESS\n\nOK\n", await SucceedAsync(["txn"], "\ufeffversion(\"k\") = \"0\"\r\n\r\nput k v\r\n\r\n\r\n"));
        Assert.Equal("k\nv\n", await SucceedAsync("get", "k"));
    }

    [Fact]
    public async Task A_range_that_comes_in_parts_has_the_time_that_the_user_gives_it()
    {
        await using var proxy = FaultProxy.Start(_member.Url);
        proxy.Hold(ProxyDirection.ToClient);
        CommandResult result = await Ctl.RunAsync("get", "k", "--stream", "--endpoints", proxy.Url, "--command-timeout=300ms", "--dial-timeout=1h");
        Assert.Equal(new CommandResult(1, "", "Error: context deadline exceeded\n"), result);
    }

    [Fact]
    public async Task A_range_is_deleted_at_once_when_it_is_asked_for_by_name()
    {
        await SucceedAsync("put", "a", "1");
        await SucceedAsync("put", "b", "2");
        await SucceedAsync("put", "c", "3");

        Assert.Equal(new CommandResult(0, "2\n", ""), await RunAsync(["del", "a", "c", "--range"]));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_member_that_is_not_there_is_named_when_the_time_is_over()
    {
        string gone = $"127.0.0.1:{FreePorts.Take()}";
        CommandResult result = await Ctl.RunAsync("get", "k", "--endpoints", gone, "--command-timeout=2s");
        Assert.Equal(1, result.ExitCode);
        Assert.Contains($"No connection to {gone}", result.Stderr, StringComparison.Ordinal);
        Assert.EndsWith("\nError: context deadline exceeded\n", result.Stderr, StringComparison.Ordinal);
    }

    private async Task<string> SucceedAsync(params string[] arguments) => await SucceedAsync(arguments, "");

    private async Task<string> SucceedAsync(string[] arguments, string input)
    {
        CommandResult result = await RunAsync(arguments, input);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Stdout;
    }

    private Task<CommandResult> RunAsync(string[] arguments, string input = "") =>
        Ctl.RunAsync(new EtcdctlCommand(), ["--endpoints", _member.Url, .. arguments], input);
}
