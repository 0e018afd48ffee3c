using Etcd.CommandLine.Output;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Ctl.Diagnosis;

/// <summary>The heaviest callers in JSON. Rates are per minute, so that they are whole numbers.</summary>
internal static class CallerJson
{
    public static void Write(GoJson json, IReadOnlyList<CallerLoad> callers) => json.List("callers", callers, (_, caller) =>
    {
        json.Text(caller.IsUser ? "user" : "address", caller.Name);
        Rate("calls", caller.Calls);
        Rate("written_bytes", caller.WrittenBytes);
        Rate("delayed", caller.Delayed);
        Rate("refused", caller.Refused);
        Rate("reported", caller.Reported);
        json.Number("watches", caller.Watches, always: true);
        json.Number("leases", caller.Leases, always: true);
        json.Number("connections", caller.Connections, always: true);

        void Rate(string name, double perSecond) => json.Number(name + "_per_minute", (long)Math.Round(60 * perSecond), always: true);
    });
}
