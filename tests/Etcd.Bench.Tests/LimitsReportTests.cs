using Etcd.Bench.Compare;
using Etcd.Bench.Limits;

namespace Etcd.Bench.Tests;

/// <summary>Goal: what grows faster than its items is named, and nothing else. Method: small inputs worked out by hand.</summary>
public sealed class LimitsReportTests
{
    private static readonly LimitsOptions Options = new()
    {
        Measures = [],
        Divisor = 1,
        WithEtcd = true,
        ServerPath = null,
        WorkFolder = "",
        MarkdownPath = null,
        Command = "",
    };

    private readonly LimitsReport _report = new(Options, new MachineFacts("", "", 2, "", "", "", "", ""), new Side("ours", "Etcd.Server"));

    [Fact]
    public void Superlinear_growth_is_reported()
    {
        _report.Rows.Add(new LimitRow("keys", 1000, new LimitFigure("put", 10, 100), new LimitFigure("put", 12, 130)));
        _report.Rows.Add(new LimitRow("keys", 1000, new LimitFigure("restart", 2), new LimitFigure("restart", 5)));

        string text = _report.Tables();

        Assert.Contains("| 1,000 keys | put | 10.0 | 100 | 12.0 | 130 | 1.20 | 1.30 |\n|  | restart | 2.00 |  | 5.00 |  | 2.50 |  |\n", text);
        Assert.Contains("Faster than the items grow: time: keys, restart (2.50 times); memory: keys (1.30 times).", text);
    }

    [Fact]
    public void Results_of_etcd_have_their_own_rows_and_are_not_checked_for_growth()
    {
        _report.Rows.Add(new LimitRow("keys", 1000, new LimitFigure("put", 10, 100), new LimitFigure("put", 10, 100)));
        _report.Rows.Add(new LimitRow("keys", 1000, new LimitFigure("put", 20, 100), new LimitFigure("put", 90, 900)) { IsOfEtcd = true });

        string text = _report.Tables();

        Assert.Contains("| 1,000 keys, etcd | put | 20.0 | 100 | 90.0 | 900 | 4.50 | 9.00 |\n", text);
        Assert.Contains("Nothing grows faster", text);
    }

    [Fact]
    public void The_report_says_so_if_nothing_grows_superlinearly()
    {
        _report.Rows.Add(new LimitRow("keys", 1000, new LimitFigure("put", 10, 100), new LimitFigure("put", 10, 90)));
        _report.Rows.Add(new LimitRow("keys", 1000, new LimitFigure("put", 10, 0), new LimitFigure("put", 10, 90)));

        Assert.Contains("Nothing grows faster than the items (by a factor of 1.25 or more).", _report.Tables());
    }

    [Fact]
    public void A_refusal_row_shows_the_limit_and_the_latency()
    {
        _report.Refusals.Add(new Refusal("a put of 15 MiB", "--max-request-bytes=1572864", "InvalidArgument: too large", 12.34));

        Assert.EndsWith("| a put of 15 MiB | `--max-request-bytes=1572864` | InvalidArgument: too large | 12.3 |\n", _report.Tables());
    }
}
