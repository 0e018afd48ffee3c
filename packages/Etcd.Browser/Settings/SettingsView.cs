using Etcd.Browser.Settings.Flags;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>An instance's response to the current settings, most urgent first.</summary>
public enum InstanceState
{
    Failing,
    Rejected,

    /// <summary>It started with a candidate that was not committed.</summary>
    Abandoned,
    Pending,
    Canary,
    NeedsRestart,
    Applied,

    /// <summary>It reports that it reads the settings of another service, which nothing proves.</summary>
    NotCounted,
}

public sealed record Instance(EtcdInstanceReport Report, InstanceState State);

/// <summary>A change, and the folder through which to revert it.</summary>
public sealed record HistoryItem(string Folder, EtcdSettingsHistoryEntry Entry)
{
    /// <summary>The newest item that changed settings.</summary>
    public static HistoryItem? LatestOf(Listing<HistoryItem> history) => history.Items.FirstOrDefault(static item => item.Entry.AbortReason is null);
}

/// <summary>A change of one setting that is not in effect, because instances rejected a revision that contains it.</summary>
/// <param name="Stored">The setting in etcd; null if it was deleted.</param>
/// <param name="InUse">The setting that those instances still use; null if they have none, or if it is unknown.</param>
/// <param name="IsKnown">Whether etcd still has the revision that they run.</param>
/// <param name="Instances">How many instances this applies to.</param>
public sealed record RejectedSetting(EtcdEffectiveSetting? Stored, EtcdEffectiveSetting? InUse, bool IsKnown, int Instances);

/// <summary>A list that needs its own permissions, and why it is incomplete if it is.</summary>
public sealed record Listing<T>(IReadOnlyList<T> Items, string? Problem)
{
    /// <summary>What the user's permissions leave out; null if nothing.</summary>
    public string? Hidden { get; init; }

    /// <summary>Whether it is empty only because it has not been read yet.</summary>
    public bool IsLoading { get; init; }
}

/// <summary>Everything that the page shows for one set of layers.</summary>
internal sealed record SettingsView(IReadOnlyList<EtcdEffectiveSetting> Settings, Listing<Instance> Instances, Listing<HistoryItem> History)
{
    /// <summary>The layers that the user may not read, and that the settings therefore lack.</summary>
    public IReadOnlyList<string> HiddenLayers { get; init; } = [];

    public IReadOnlyList<RejectedSetting> Rejected { get; init; } = [];

    public KeyEffects Effects { get; init; } = KeyEffects.None;

    /// <summary>The settings that are feature flags.</summary>
    public IReadOnlyList<StoredFlag> Flags { get; init; } = [];
}
