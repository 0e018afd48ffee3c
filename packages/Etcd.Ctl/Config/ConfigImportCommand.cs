using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;

namespace Etcd.Ctl.Config;

/// <summary><c>config import PREFIX FILE</c>.</summary>
internal sealed class ConfigImportCommand : ConfigWriteCommand
{
    private readonly Flag<string> _format = SettingsFiles.NewFormatFlag();
    private readonly Flag<bool> _prune = Flag.Switch("prune", "delete the settings below <prefix> that are not in the file");
    private readonly Flag<long> _unchangedSince = Flag.Number("if-unchanged-since", "fail if a setting changed after this revision");
    private readonly Flag<bool> _noManualEdits =
        Flag.Switch("if-no-manual-edits", "with --dry-run or --check: also fail if the import would overwrite a manual edit");
    private readonly Flag<bool> _overwrite = Flag.Switch("overwrite-manual-edits", "overwrite what someone has edited since the last import");

    public ConfigImportCommand()
        : base("import [options] <prefix> <file>", "Imports a JSON, YAML or .env file in one transaction")
    {
        Add(_format, SettingsFiles.InClear, _prune, _unchangedSince, _noManualEdits, _overwrite);
    }

    public override string Details => """
        Imports a JSON, YAML or .env file in one transaction, one key per setting. The file "-" is standard input.
        A list or a feature flag in the file replaces the stored one whole, and that of any lower layer.
        Other settings stay, unless you pass --prune.

        A concurrent change below the prefix fails the import. To cover a review too, pass the revision that --dry-run
        printed to --if-unchanged-since.

        Nothing is stored if a running instance rejects the change, or if it would overwrite a manual edit.
        It ends a running rollout of the same settings, even if it changes nothing.

        With --stages, all instances validate the change, and then more and more of them run it. It is committed only if they stay
        healthy, and have tried every key. Otherwise, or if this command is killed, they go back. --check stops after the validation.

        With --restart-with, only instances that start take the change, so it also tries settings that are read at startup. It is
        committed once the program has replaced all instances, and the new ones have stayed healthy. The program runs without a shell.
        For a cluster that an AppHost runs, pass "apphost": it restarts the services one instance at a time.

          etcdctl config import config/Orders/ appsettings.json --stages 1,25%,100% --bake 2m
          etcdctl config import config/Orders/ appsettings.json --restart-with "kubectl rollout restart deployment/orders"
          etcdctl config import config/Orders/ appsettings.json --prune --dry-run
          etcdctl config import config/Orders/ appsettings.json --prune --wait -m "Raise the limit"
        """;

    protected override async Task<EtcdSettingsPlan> PlanAsync(Invocation call, EtcdSettingsStore store, CancellationToken cancellation)
    {
        if (call.Has(_unchangedSince) && call.Get(_unchangedSince) <= 0)
            throw Refusals.BadArguments("--if-unchanged-since needs a positive revision");
        if (call.Get(_overwrite) && call.Get(_noManualEdits))
            throw Refusals.BadArguments("--overwrite-manual-edits and --if-no-manual-edits contradict each other");

        IReadOnlyDictionary<string, string?> settings = SettingsFiles.Read(call, _format);
        EtcdSettingsPlan plan = await store.PlanImportAsync(settings, call.Get(_prune), call.Get(_unchangedSince), cancellation);
        return call.Get(_overwrite) ? plan.Waive(EtcdSettingsWaivers.ManualEdits) : plan;
    }

    protected override bool KeepsManualEdits(Invocation call, bool writes) => writes ? !call.Get(_overwrite) : call.Get(_noManualEdits);

    protected override string DefaultComment(Invocation call) =>
        $"Import {(call.Arguments[1] == "-" ? "from standard input" : Path.GetFileName(call.Arguments[1]))}";
}
