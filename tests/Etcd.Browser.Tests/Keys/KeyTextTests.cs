using Etcd.Browser.Keys;

namespace Etcd.Browser.Tests.Keys;

public sealed class KeyTextTests
{
    [Theory]
    [InlineData(new byte[] { (byte)'a', (byte)'/', 0xc3, 0xa9 }, "a/é")]
    [InlineData(new byte[] { (byte)'a', 0, 0xff, (byte)'b' }, "a\\x00\\xffb")]
    public void Non_text_bytes_are_shown_as_numbers(byte[] key, string shown) => Assert.Equal(shown, KeyText.Show(key));

    [Theory]
    [InlineData("a b/c", "a b/c")]
    [InlineData(" a  b /c ", @"\x20a\x20\x20b\x20/c\x20")]
    [InlineData("a\u200b\u00a0\u202e\ufeff\u3164b", @"a\u200b\u00a0\u202e\ufeff\u3164b")]
    [InlineData("\u00e9e\u0301", "\u00e9e\\u0301")]
    [InlineData("a\U000e0041", @"a\U000e0041")]
    [InlineData(@"a\u200b", @"a\x5cu200b")]
    [InlineData(@"C:\users", @"C:\users")]
    public void Invisible_characters_are_shown(string key, string shown) => Assert.Equal(shown, KeyText.Show(key));

    [Theory]
    [InlineData(new byte[] { (byte)'a', (byte)'\\', (byte)'x', (byte)'0', (byte)'0' })]
    [InlineData(new byte[] { 0, 0xff })]
    [InlineData(new byte[] { (byte)'h', (byte)'e', (byte)'x', (byte)':', (byte)'0', (byte)'0' })]
    public void An_address_leads_back_to_the_key(byte[] key) => Assert.Equal(key, KeyText.FromQuery(KeyText.ToQuery(key)).Memory.ToArray());
}
