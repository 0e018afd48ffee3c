using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;

namespace Etcd.Ctl.Config;

/// <summary>The flags by which a change goes without a safeguard.</summary>
internal sealed class WaiverFlags
{
    public Flag<bool> SkipCheck { get; } = Flag.Switch("skip-check", "store the change without asking the running instances whether they accept it");

    public Flag<bool> AllowPlaintext { get; } = Flag.Switch("allow-plaintext", "let a plaintext value replace or override a sealed one");

    /// <summary>How to store a change that a safeguard has refused; empty for other failures.</summary>
    public static string HintFor(Exception failure) => failure is EtcdConfigurationException { Failure: var kind, Message: var message }
        && message.StartsWith("Nothing was written", StringComparison.Ordinal) ? kind switch
        {
            EtcdSettingsFailure.ManualEdits => "\n  to overwrite it, pass --overwrite-manual-edits",
            EtcdSettingsFailure.Plaintext => "\n  to store it in plaintext, pass --allow-plaintext",
            EtcdSettingsFailure.Other or EtcdSettingsFailure.Busy or EtcdSettingsFailure.Conflict => "",
            _ => "\n  to store it without asking the instances, pass --skip-check",
        } : "";

    public EtcdSettingsWaivers Read(Invocation call) =>
        (call.Get(SkipCheck) ? EtcdSettingsWaivers.Check : default) | (call.Get(AllowPlaintext) ? EtcdSettingsWaivers.Plaintext : default);
}
