using Etcd.CommandLine.Output;
using Etcd.Ctl.Diagnosis;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Ctl.Utility.Top;

/// <summary>The JSON output of <c>etcdctl top --once</c>. Prefixes are in base64, like keys in all of etcdctl's JSON.</summary>
internal static class TopJson
{
    public static void Write(GoJson json, StoreSurvey survey, PrefixTree writes, CallerSurvey callers) => json.Object(null, () =>
    {
        json.Number("revision", survey.Revision, always: true);
        json.Object("store", () =>
        {
            json.Number("keys", survey.Total.Count, always: true);
            json.Number("bytes", survey.Total.Bytes, always: true);
            json.Bool("exact", survey.IsExact, always: true);
            json.List("prefixes", survey.Prefixes, (_, prefix) => Write(json, prefix, "keys"), always: true);
        });
        json.Object("writes", () =>
        {
            json.Number("count", writes.Total.Count, always: true);
            json.Number("bytes", writes.Total.Bytes, always: true);
            json.List("prefixes", writes.Heaviest(), (_, prefix) => Write(json, prefix, "count"), always: true);
        });
        CallerJson.Write(json, callers.Callers);
        json.Text("callers_missing", callers.Failure ?? "");
    });

    private static void Write(GoJson json, PrefixWeight prefix, string count)
    {
        json.Bytes("prefix", prefix.Prefix.Span);
        json.Number(count, prefix.Weight.Count, always: true);
        json.Number("bytes", prefix.Weight.Bytes, always: true);
    }
}
