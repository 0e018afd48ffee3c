using Etcd.CommandLine.Output;
using Etcd.Configuration;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Config;

/// <summary>Prints how far the rotation of a key has come.</summary>
internal static class SealingKeyOutput
{
    public static string LineOf(EtcdSealingKeyUse key, int instances) => $"key {KeyText.Of(key.KeyId)}: held by {key.HeldBy} of {instances} instances, "
        + (key.IsUnused ? "unused" : $"used by {key.UsedBy}, stored values: {key.StoredValues}")
        + (key.MissingOn == 0 ? "" : $"; MISSING on {key.MissingOn}, which could not start again: restore the key or its file");

    public static void Write(GoJson json, EtcdSealingKeyUse key)
    {
        json.Text("id", key.KeyId);
        json.Number("held_by", key.HeldBy, always: true);
        json.Number("used_by", key.UsedBy, always: true);
        json.Number("missing_on", key.MissingOn, always: true);
        json.Number("stored_values", key.StoredValues, always: true);
        json.Bool("unused", key.IsUnused, always: true);
    }
}
