using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;

namespace Etcd.Ctl.Config;

/// <summary><c>config seed PREFIX FILE</c>.</summary>
internal sealed class ConfigSeedCommand : ConfigWriteCommand
{
    private readonly Flag<string> _format = SettingsFiles.NewFormatFlag();
    private IReadOnlyDictionary<string, string?>? _settings;

    public ConfigSeedCommand()
        : base("seed [options] <prefix> <file>", "Makes the settings follow a file, but keeps manual edits")
    {
        Add(_format, SettingsFiles.InClear);
    }

    public override string Details => """
        Makes the settings follow a JSON, YAML or .env file, in one transaction. The file "-" is standard input.
        It adds and updates the file's settings, and deletes those that only the previous seed had.

        It keeps every setting that someone has created, edited or deleted since the previous seed, and warns of those that differ
        from the file. Such a setting follows the file again once both have the same value.

        A prefix has one seed, so always pass the whole file. Seeding the same file again writes nothing.
        Nothing is stored if a running instance rejects the change. The flags for checks and rollouts are those of "config import".

          etcdctl config seed config/Orders/ orders.yaml
          etcdctl config seed config/Orders/ orders.yaml --stages 1,25%,100%
        """;

    protected override Task<EtcdSettingsPlan> PlanAsync(Invocation call, EtcdSettingsStore store, CancellationToken cancellation) =>
        store.PlanSeedAsync(_settings = SettingsFiles.Read(call, _format), cancellation);

    // This plans again after a conflict, because the replicas of a deployment may all seed at once.
    protected override Task<EtcdSettingsResult> ApplyAsync(
        EtcdSettingsStore store, EtcdSettingsPlan plan, EtcdSettingsWaivers waivers, string author, string comment, CancellationToken cancellation) =>
        store.SeedWithAsync(_settings!, waivers, author, comment, cancellation);

    protected override string DefaultComment(Invocation call) =>
        $"Seed from {(call.Arguments[1] == "-" ? "standard input" : Path.GetFileName(call.Arguments[1]))}";
}
