using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Api.Gateway;

public sealed class GoBase64Tests
{
    [Theory]
    [InlineData("", "")]
    [InlineData("////", "FFFFFF")]
    [InlineData("///=", "FFFF")]
    [InlineData("//==", "FF")]
    [InlineData("YQ==", "61")]
    [InlineData("YR\r\n=\n=\n", "61")]
    public void Only_unused_bits_are_ignored(string text, string hex) => Assert.Equal(hex, Convert.ToHexString(GoBase64.Decode(text)));

    [Theory]
    [InlineData("==")]
    [InlineData("Y===")]
    [InlineData("YR=")]
    [InlineData("Y?==")]
    public void Other_mistakes_are_rejected(string text) => Assert.Throws<FormatException>(() => GoBase64.Decode(text));
}
