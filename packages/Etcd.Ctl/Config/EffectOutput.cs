using System.Text.Json;
using Etcd.CommandLine.Output;
using Etcd.Configuration;

namespace Etcd.Ctl.Config;

/// <summary>Prints what the instances have observed about a key.</summary>
internal static class EffectOutput
{
    private const int NamedMax = 3;

    public static string LineOf(EtcdKeyEffect effect)
    {
        string names = string.Join(", ", effect.Instances.Take(NamedMax).Select(static report => $"{report.Service} {report.Instance}"));
        string more = effect.Instances.Count > NamedMax ? $" and {effect.Instances.Count - NamedMax} more" : "";
        return ProgressOutput.Plain($"{effect.Key}: {effect.Description}{(names.Length == 0 ? "" : $" on {names}{more}")}");
    }

    public static void Write(GoJson json, EtcdKeyEffect effect)
    {
        json.Text("key", effect.Key);
        json.Text("effect", JsonNamingPolicy.SnakeCaseLower.ConvertName($"{effect.Effect}"));
        json.Text("detail", effect.Detail ?? "");
        json.Text("setting", effect.Setting ?? "");
        json.List("facts", effect.Facts, static (item, fact) =>
        {
            item.Text("fact", JsonNamingPolicy.SnakeCaseLower.ConvertName($"{fact.Kind}"));
            item.Text("detail", fact.Detail ?? "");
            item.Text("setting", fact.Setting ?? "");
        });
        json.List("instances", effect.Instances, static (item, report) =>
        {
            item.Text("service", report.Service);
            item.Text("instance", report.Instance);
        });
    }
}
