using System.Text;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Hosting;

public sealed class TextInputTests
{
    [Theory]
    [InlineData("utf-8", "")]
    [InlineData("utf-8", "\uFEFF")]
    [InlineData("utf-16", "\uFEFF")]
    [InlineData("utf-16BE", "\uFEFF")]
    [InlineData("utf-32", "\uFEFF")]
    [InlineData("utf-32BE", "\uFEFF")]
    public void Text_of_any_length_loses_only_its_byte_order_mark(string encoding, string mark)
    {
        for (int length = 0; length < 300; length++)
        {
            string text = length == 0 ? "" : new string('a', length - 1) + "ä😀\uFEFF\r\n";
            Assert.Equal(text, TextInput.Decode(Encoding.GetEncoding(encoding).GetBytes(mark + text)));
        }
    }

    [Theory]
    [InlineData("EFBFBD", "\uFFFD")]
    [InlineData("EFBBBF EFBFBD", "\uFFFD")]
    [InlineData("FFFE FDFF", "\uFFFD")]
    [InlineData("EFBBBF EFBBBF", "\uFEFF")]
    [InlineData("00", "\0")]
    [InlineData("E4", null)]
    [InlineData("61 C3", null)]
    [InlineData("EFBB", null)]
    [InlineData("FF", null)]
    [InlineData("EFBBBF E4 61", null)]
    [InlineData("FFFE 00D8", null)]
    [InlineData("FFFE 6100 62", null)]
    [InlineData("FFFE0000 FFFFFFFF", null)]
    public void Only_invalid_bytes_are_refused(string hex, string? text) =>
        Assert.Equal(text, TextInput.Decode(Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal))));
}
