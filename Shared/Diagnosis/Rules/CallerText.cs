using System.Globalization;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Ctl.Diagnosis.Rules;

/// <summary>The heaviest callers as a table, for <c>diagnose</c> and <c>top</c>.</summary>
internal static class CallerText
{
    public static IEnumerable<string> Table(IEnumerable<CallerLoad> callers) => callers
        .Select(static c => Row(
            Rate(c.Calls), ResourceRules.Size(c.WrittenBytes), Rate(c.Delayed), Rate(c.Refused), Rate(c.Reported), c.Watches, c.Leases, c.Connections, NameOf(c)))
        .Prepend(Row("CALLS/S", "WRITTEN/S", "DELAYED/S", "REFUSED/S", "REPORTED/S", "WATCHES", "LEASES", "CONNS", "CALLER"));

    /// <summary>A name may come from a certificate, so control characters are replaced.</summary>
    public static string NameOf(CallerLoad caller) => (caller.IsUser ? "user " : "") + string.Concat(caller.Name.Select(static c => char.IsControl(c) ? ' ' : c));

    private static string Rate(double perSecond) => perSecond.ToString(perSecond is > 0 and < 10 ? "0.0" : "0", CultureInfo.InvariantCulture);

    private static string Row(params object[] cells) =>
        string.Format(CultureInfo.InvariantCulture, "{0,9} {1,10} {2,9} {3,9} {4,10} {5,7} {6,7} {7,5}  {8}", cells);
}
