using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;

namespace Etcd.Ctl.Config;

/// <summary>The file argument and its flags.</summary>
internal static class SettingsFiles
{
    public static Flag<IReadOnlyList<string>> InClear { get; } =
        Flag.Texts("in-clear", "names of settings that are no secrets, although they look so");

    public static Flag<string> NewFormatFlag(string value = "") => Flag.Text(
        "format", "file format: json, yaml or env" + (value.Length == 0 ? " (default: by file name)" : ""), value, null, "json", "yaml", "env");

    public static EtcdSettingsFormat ParseFormat(string name) =>
        EtcdSettingsFile.FormatOf("." + name) ?? throw Refusals.BadArguments("--format must be json, yaml or env");

    public static IReadOnlyDictionary<string, string?> Read(Invocation call, Flag<string> flag)
    {
        string path = call.Arguments[1];
        EtcdSettingsFormat format = call.Has(flag) ? ParseFormat(call.Get(flag)) : EtcdSettingsFile.FormatOf(path)
            ?? throw Refusals.BadArguments($"the file '{path}' is not .json, .yaml or .env; set --format");
        return path == "-" ? EtcdSettingsFile.Parse(call.Terminal.Input.ReadToEnd(), format) : EtcdSettingsFile.Read(path, format);
    }
}
