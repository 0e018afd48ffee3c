using System.Text.Json;
using Etcd.CommandLine.Output;
using Etcd.Configuration;

namespace Etcd.Ctl.Config;

/// <summary>Tells scripts why a command exits with 1: the last JSON object of its output has the field <c>failure</c>.</summary>
internal static class FailureOutput
{
    public static void Write(GoJson json, EtcdSettingsFailure? failure) => json.Text("failure", JsonNamingPolicy.SnakeCaseLower.ConvertName($"{failure}"));

    /// <summary>For a failure that no other object describes. People get the message on stderr.</summary>
    public static CommandOutput Of(Exception exception) => new()
    {
        Simple = static _ => { },
        Json = json => json.Object(null, () =>
        {
            Write(json, EtcdConfigurationException.FailureOf(exception));
            json.Text("error", exception.Message);
        }),
    };
}
