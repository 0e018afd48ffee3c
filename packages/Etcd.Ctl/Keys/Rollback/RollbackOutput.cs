using Etcd.Client;
using Etcd.CommandLine.Output;
using Etcd.Configuration;
using Etcd.Ctl.Config;

namespace Etcd.Ctl.Keys.Rollback;

/// <summary>The output of rollback, in each format.</summary>
internal static class RollbackOutput
{
    private const int ShownBytesMax = 64;
    private const string LeftOut = "not revived, it had a lease";
    private const string Leased = "left as it is, it has a live lease";
    private const string Kept = "left as it is, somebody else has written it";

    /// <summary>The formats that both answers have.</summary>
    public static IReadOnlyList<string> Formats { get; } = ["simple", "json", "table"];

    /// <summary>What a rollback has done, and the command that undoes it.</summary>
    public static CommandOutput Answer(EtcdRollbackResult result, string undo) => new()
    {
        Simple = output =>
        {
            WriteKeys(output, result.LeftOut, LeftOut);
            WriteKeys(output, result.Leased, Leased);
            WriteKeys(output, result.Kept, Kept);
            output.WriteLine($"{GoText.Number(result.RestoredCount)} restored, "
                + $"{GoText.Number(result.DeletedCount)} deleted, as at revision {GoText.Number(result.Revision)}");
            if (result.RestoredCount + result.DeletedCount > 0)
                output.WriteLine($"to undo it: {undo}");
        },
        Json = json => json.Object(null, () =>
        {
            json.Number("revision", result.Revision);
            json.Number("revision_before", result.RevisionBefore);
            json.Number("restored", result.RestoredCount, always: true);
            json.Number("deleted", result.DeletedCount, always: true);
            json.ByteStrings("kept", result.Kept.Select(key => key.Memory));
            json.ByteStrings("left_out", result.LeftOut.Select(key => key.Memory));
            json.ByteStrings("leased", result.Leased.Select(key => key.Memory));
            json.Number("undo_to", result.UndoToRevision);
            json.Number("undo_from", result.UndoFromRevision);
        }),
        Table = () => new TextTable(
            ["revision", "restored", "deleted", "kept", "left out", "undo with", "leased"],
            [
                [
                    GoText.Number(result.Revision), GoText.Number(result.RestoredCount), GoText.Number(result.DeletedCount),
                    GoText.Number(result.Kept.Count), GoText.Number(result.LeftOut.Count),
                    $"--to {GoText.Number(result.UndoToRevision)} --from-revision {GoText.Number(result.UndoFromRevision)}",
                    GoText.Number(result.Leased.Count),
                ],
            ]),
    };

    /// <summary>What a rollback would do, in the formats that need all of it at once.</summary>
    public static CommandOutput Answer(long revision, long from, IReadOnlyCollection<EtcdRollbackChange> changes, bool showsSecrets) => new()
    {
        Json = json => json.Object(null, () =>
        {
            json.Number("revision", revision);
            json.Number("from_revision", from);
            json.List("changes", changes, (item, change) => WriteChange(item, change, showsSecrets), always: true);
        }),
        Table = () => new TextTable(
            ["action", "key", "now", "then"],
            changes.Select(change => (string[])[NameOf(change.Action), KeyText.Of(change.Key), .. ValueTexts(change, showsSecrets)])),
    };

    /// <summary>One key that would change, as a line.</summary>
    public static string LineOf(EtcdRollbackChange change, bool showsSecrets) => change.Action switch
    {
        EtcdRollbackAction.LeaveOut => $"{KeyText.Of(change.Key)}: {LeftOut}",
        EtcdRollbackAction.KeepLeased => $"{KeyText.Of(change.Key)}: {Leased}",
        EtcdRollbackAction.Keep => $"{KeyText.Of(change.Key)}: {Kept}",
        _ => $"{KeyText.Of(change.Key)}: {string.Join(" -> ", ValueTexts(change, showsSecrets))}",
    };

    private static void WriteKeys(ByteOutput output, IEnumerable<EtcdKey> keys, string cause)
    {
        foreach (EtcdKey key in keys)
            output.WriteLine($"{KeyText.Of(key)}: {cause}");
    }

    private static void WriteChange(GoJson json, EtcdRollbackChange change, bool showsSecrets)
    {
        bool isMasked = !showsSecrets && EtcdSettingChange.Between(change.Now, change.Then).IsSecret;
        json.Text("action", NameOf(change.Action));
        json.Bytes("key", change.Key.Span);
        json.Bool("masked", isMasked);
        json.Object("now", change.Now, (state, pair) => WriteState(state, pair, isMasked));
        json.Object("then", change.Then, (state, pair) => WriteState(state, pair, isMasked));
    }

    private static void WriteState(GoJson json, EtcdKeyValue pair, bool isMasked)
    {
        json.Number("mod_revision", pair.ModRevision);
        json.Bytes("value", isMasked ? [] : pair.Value.Span);
        json.Number("lease", pair.Lease.Value);
    }

    private static string NameOf(EtcdRollbackAction action) => action switch
    {
        EtcdRollbackAction.Restore => "restore",
        EtcdRollbackAction.Delete => "delete",
        EtcdRollbackAction.LeaveOut => "leave out",
        EtcdRollbackAction.KeepLeased => "keep leased",
        _ => "keep",
    };

    private static string[] ValueTexts(EtcdRollbackChange change, bool showsSecrets) =>
        !showsSecrets && EtcdSettingChange.Between(change.Now, change.Then) is var stored && stored.Mask() is var masked && masked != stored
            ? [ChangeOutput.TextOf(masked.OldValue), ChangeOutput.TextOf(masked.NewValue)]
            : [ValueText(change.Now), ValueText(change.Then)];

    private static string ValueText(EtcdKeyValue? pair) => pair is null ? "(none)"
        : pair.Value.Length <= ShownBytesMax ? GoText.Quote(pair.Value.Span)
        : $"{GoText.Quote(pair.Value.Span[..ShownBytesMax])}... ({GoText.Size((ulong)pair.Value.Length)})";
}
