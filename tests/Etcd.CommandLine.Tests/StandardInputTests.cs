using System.Text;

namespace Etcd.CommandLine.Tests;

public sealed class StandardInputTests
{
    [Fact]
    public void Lines_keep_bytes_that_are_not_text()
    {
        StandardInput input = Of([(byte)'k', 0xFF, (byte)'\r', 0xC3, 0xA4, .. "\r\n\nlast"u8]);

        Assert.Equal([(byte)'k', 0xFF, (byte)'\r', 0xC3, 0xA4], RawText.Encode(input.ReadLine()!));
        Assert.Equal(("", "last", null), (input.ReadLine(), input.ReadLine(), input.ReadLine()));
    }

    /// <summary>As in "config import --user root PREFIX -", which first prompts for the password.</summary>
    [Theory]
    [InlineData("utf-8", "")]
    [InlineData("utf-8", "\uFEFF")]
    [InlineData("utf-16", "\uFEFF")]
    public void A_file_may_follow_a_password(string encoding, string mark)
    {
        string file = new string('ä', 10_000) + "\r\n";
        StandardInput input = Of(Encoding.GetEncoding(encoding).GetBytes($"{mark}päss\r\n{file}"));

        Assert.Equal("päss", input.ReadLine());
        Assert.Equal(Encoding.UTF8.GetBytes(file), input.ReadToEnd());
    }

    [Theory]
    [InlineData("FFFE00D80A00")]
    [InlineData("EFBBBFE40A")]
    public void A_line_that_contradicts_the_byte_order_mark_is_refused(string hex) =>
        Assert.Equal(ExitCodes.InvalidInput, Assert.Throws<CommandFailedException>(Of(Convert.FromHexString(hex)).ReadLine).ExitCode);

    private static StandardInput Of(byte[] bytes) => new(new MemoryStream(bytes));
}
