using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;

namespace Etcd.CommandLine.Tests.Output;

/// <summary>Goal: values look as Go prints them. Expected texts are those of Go 1.26.</summary>
public sealed class GoTextTests
{
    [Theory]
    [InlineData("", "\"\"")]
    [InlineData("a \"b\" \\ 'c'", "\"a \\\"b\\\" \\\\ 'c'\"")]
    [InlineData("\a\b\f\n\r\t\v\0\u007f", "\"\\a\\b\\f\\n\\r\\t\\v\\x00\\x7f\"")]
    [InlineData("ä € 😀", "\"ä € 😀\"")]
    [InlineData("\u00a0\u200b\ufeff", "\"\\u00a0\\u200b\\ufeff\"")]
    [InlineData("\U000e0001", "\"\\U000e0001\"")]
    public void Text_is_quoted(string text, string expected)
    {
        Assert.Equal(expected, GoText.Quote(text));
        Assert.Equal(expected.Length, GoQuoted.Take(expected + " and more", out string value));
        Assert.Equal(text, value);
    }

    [Fact]
    public void Invalid_UTF8_bytes_round_trip()
    {
        byte[] bytes = [0x6b, 0xff, 0xc3, 0x28, 0xe2, 0x82, 0xac, 0x80];
        string text = RawText.Decode(bytes);

        Assert.Equal(bytes, RawText.Encode(text));
        Assert.Equal("\"k\\xff\\xc3(€\\x80\"", GoText.Quote(bytes));
        Assert.Equal(text, Unquote(GoText.Quote(text)));
    }

    [Theory]
    [InlineData("\"no end")]
    [InlineData("no quotes")]
    [InlineData("\"\\q\"")]
    [InlineData("\"\\x1\"")]
    [InlineData("\"\\400\"")]
    [InlineData("\"\\ud800\"")]
    public void Invalid_quoted_string_is_rejected(string text) => Assert.Equal(0, GoQuoted.Take(text, out _));

    [Theory]
    [InlineData(0, "0 B")]
    [InlineData(9, "9 B")]
    [InlineData(82, "82 B")]
    [InlineData(20480, "20 kB")]
    [InlineData(1500, "1.5 kB")]
    [InlineData(2147483648, "2.1 GB")]
    public void A_size_has_a_unit(ulong bytes, string expected) => Assert.Equal(expected, GoText.Size(bytes));

    [Theory]
    [InlineData(0, "0s")]
    [InlineData(1, "100ns")]
    [InlineData(15, "1.5µs")]
    [InlineData(12345, "1.2345ms")]
    [InlineData(50_000_000, "5s")]
    [InlineData(36_900_000_000, "1h1m30s")]
    [InlineData(-15_000_000, "-1.5s")]
    public void A_duration_is_written_and_read(long ticks, string expected)
    {
        Assert.Equal(expected, GoText.Duration(TimeSpan.FromTicks(ticks)));
        Assert.Equal(ticks, GoValue.ParseDuration(expected).Ticks);
    }

    [Fact]
    public void A_table_has_lines_and_a_header_in_capitals()
    {
        var table = new TextTable(["endpoint", "hash_revision"], [["127.0.0.1:2379", "7"], ["é", "1234"]]);
        Assert.Equal(
            """
            ┌────────────────┬───────────────┐
            │    ENDPOINT    │ HASH REVISION │
            ├────────────────┼───────────────┤
            │ 127.0.0.1:2379 │             7 │
            │              é │          1234 │
            └────────────────┴───────────────┘

            """.ReplaceLineEndings("\n"),
            table.ToString());
    }

    private static string Unquote(string text)
    {
        Assert.Equal(text.Length, GoQuoted.Take(text, out string value));
        return value;
    }
}
