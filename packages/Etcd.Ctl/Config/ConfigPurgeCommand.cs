using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Config;

/// <summary><c>config purge PREFIX</c>.</summary>
internal sealed class ConfigPurgeCommand : ConfigCommand
{
    private readonly Flag<IReadOnlyList<string>> _settings =
        Flag.Texts("setting", "purge only this setting or section, such as Db:Password (repeatable)");
    private readonly Flag<bool> _dryRun = Flag.Switch("dry-run", "only list the settings that have old values");

    public ConfigPurgeCommand()
        : base("purge [options] <prefix>", "Removes old values from the history, and says where copies remain", arguments: 1)
    {
        Add(_settings, _dryRun);
    }

    public override string Details => """
        Removes old values from the history, and says where copies remain.

        Current values stay, so replace or delete a secret first. Authors, times and comments stay too.
        A purged value can no longer be restored with "config revert".

          etcdctl config purge config/Orders/ --setting Db:Password
        """;

    protected override async Task RunAsync(Invocation call, ServerConnection server, EtcdSettingsStore store, CancellationToken cancellation)
    {
        // An unset shell variable would purge everything.
        if (call.TextsOf(_settings).Concat(call.Get(_settings)).Contains(""))
            throw Refusals.BadArguments("--setting needs a name");

        EtcdPurgeResult result = await store.PurgeAsync(call.Get(_settings), call.Get(_dryRun), cancellation);
        server.Print(AnswerOf(
            result, call.Get(_dryRun) ? "would be purged" : "purged", call.Get(_dryRun) ? [] : CopiesOf(result, SuggestedCommandLine.Of(call))));
        if (result.DeniedPrefixes.Count > 0)
        {
            throw new EtcdConfigurationException(
                "Changes made through an enclosing folder may keep their values. "
                + $"Run this again as a user who may read and write '{string.Join("', '", result.DeniedPrefixes)}'.")
            {
                Failure = EtcdSettingsFailure.Denied,
            };
        }
    }

    private static string[] CopiesOf(EtcdPurgeResult result, string program) =>
    [
        .. result.KeysInClear.Select(static key => $"the current value of {KeyText.Of(key)}, which is not sealed: replace it, and purge again"),
        .. result.KeysWithCopies.Select(static key => $"{KeyText.Of(key)}, which contains or contained a purged secret: purge it too"),
        "any other layer, setting or document that has had the same secret",
        $"earlier revisions, until they are compacted. To do that now, for ALL keys: {program} compaction {result.Revision}",
        "the members' data directories, until their WAL and data files have been replaced",
        "snapshots, the archive and mirrors. A restore or a rollback brings the values back",
        "exports, and the last known good files of instances that have not loaded the current settings",
    ];

    private static CommandOutput AnswerOf(EtcdPurgeResult result, string verb, string[] copies) => new()
    {
        Simple = output =>
        {
            foreach (string key in result.Keys)
                output.WriteLine(KeyText.Of(key));
            output.WriteLine($"old values of {result.Keys.Count} {(result.Keys.Count == 1 ? "setting" : "settings")} {verb}");
            if (copies.Length > 0)
                output.WriteLine("Change any secret that was stored in clear. Copies remain in:");
            foreach (string copy in copies)
                output.WriteLine("  " + copy);
        },
        Json = json => json.Object(null, () =>
        {
            json.Number("revision", result.Revision);
            json.Texts("keys", result.Keys);
            json.Texts("keys_in_clear", result.KeysInClear);
            json.Texts("keys_with_copies", result.KeysWithCopies);
            json.Texts("copies", copies);
        }),
    };
}
