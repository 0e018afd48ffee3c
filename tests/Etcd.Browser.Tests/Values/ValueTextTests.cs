using System.Text;
using Etcd.Browser.Values;
using Etcd.Client;

namespace Etcd.Browser.Tests.Values;

/// <summary>An editor gives a value back as it was, but for what was edited.</summary>
public sealed class ValueTextTests
{
    [Theory]
    [InlineData("plain", ValueFormat.Text)]
    [InlineData("", ValueFormat.Text)]
    [InlineData("42", ValueFormat.Text)]
    [InlineData("{\"a\":1}", ValueFormat.Json)]
    [InlineData(" [1, 2]\n", ValueFormat.Json)]
    [InlineData("{\"a\":", ValueFormat.Text)]
    [InlineData("{\"half\":\"\\ud800\"}", ValueFormat.Json)]
    [InlineData("one\r\ntwo\r\n", ValueFormat.Text)]
    [InlineData("one\r\ntwo\n", ValueFormat.Bytes)]
    [InlineData("a\0b", ValueFormat.Bytes)]
    public void Each_value_has_the_format_that_shows_it_whole(string value, ValueFormat format)
    {
        Assert.Equal(format, ValueText.Guess(value));
        Assert.Equal(ValueFormat.Bytes, ValueText.Guess(new byte[] { 0xff, 0xfe, (byte)'a', 0 }));
        Assert.True(ValueText.TryRead(ValueText.Show(value, format), format, value, out EtcdValue same, out _));
        Assert.Equal(value, same.ToString());
    }

    [Theory]
    [InlineData("one\r\ntwo", "one\ntwo\nthree", "one\r\ntwo\r\nthree")]
    [InlineData("\ufeffone", "two", "\ufefftwo")]
    [InlineData("a\u2028b\u0085", "a\u2028b\u0085c", "a\u2028b\u0085c")]
    public void Text_keeps_its_line_ends_and_its_mark(string before, string typed, string after) => AssertRead(before, ValueFormat.Text, typed, after);

    [Theory]
    [InlineData("{\"a\":1.50,\"b\":\"<é>\"}", "{\n  \"a\": 1.50,\n  \"b\": \"<é>!\"\n}", "{\"a\":1.50,\"b\":\"<é>!\"}")]
    [InlineData("{\n \"a\": 1\n}", "{\n  \"a\": 2\n}", "{\n  \"a\": 2\n}")]
    public void Json_on_one_line_stays_on_one_line(string before, string typed, string after) => AssertRead(before, ValueFormat.Json, typed, after);

    [Theory]
    [InlineData("""{"😀":["\u00e9\/ é\\","\" , \ud800",1e3,{},[]],"b":"old"}""")]
    [InlineData("\ufeff{\"b\":\"old\"}\r\n")]
    [InlineData("\ufeff{\r\n\t\"😀\": [1, 2],\r\n\t\"b\": \"old\"\r\n}\r\n")]
    public void Json_keeps_the_bytes_that_were_not_edited(string value)
    {
        Assert.Equal(ValueFormat.Json, ValueText.Guess(value));
        AssertRead(value, ValueFormat.Json, Edit(ValueText.Show(value, ValueFormat.Json)), Edit(value));

        static string Edit(string text) => text.Replace("old", "new", StringComparison.Ordinal);
    }

    [Fact]
    public void Json_on_one_line_is_shown_indented() =>
        Assert.Equal("{\n  \"a\": [\n    \"😀\",\n    {}\n  ]\n}", ValueText.Show("{\"a\":[\"😀\",{}]}", ValueFormat.Json));

    [Fact]
    public void Bytes_are_read_with_any_spaces()
    {
        byte[] value = Encoding.ASCII.GetBytes("0123456789abcdefgh");
        Assert.Equal("30 31 32 33 34 35 36 37 38 39 61 62 63 64 65 66\n67 68", ValueText.Show(value, ValueFormat.Bytes));
        AssertRead("ab", ValueFormat.Bytes, "61 6A\n6b6C", "ajkl");
    }

    [Theory]
    [InlineData(ValueFormat.Bytes, "6", "The last byte is missing a digit.")]
    [InlineData(ValueFormat.Bytes, "6x", "'x' is not a hexadecimal digit.")]
    [InlineData(ValueFormat.Json, "{\n  \"a\": }", "Invalid JSON: line 2, column 8.")]
    public void Unparsable_input_reports_the_reason(ValueFormat format, string typed, string why)
    {
        Assert.False(ValueText.TryRead(typed, format, "{}", out _, out string? problem));
        Assert.Equal(why, problem);
    }

    [Fact]
    public void The_beginning_of_a_long_text_ends_with_a_whole_letter() => Assert.Equal("aé", ValueText.ShowStart("aéé", ValueFormat.Text, 4));

    private static void AssertRead(string before, ValueFormat format, string typed, string after)
    {
        Assert.True(ValueText.TryRead(typed, format, before, out EtcdValue value, out string? problem), problem);
        Assert.Equal(after, value.ToString());
    }
}
