using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>An instance's response to the current settings, most urgent first.</summary>
public enum InstanceState
{
    Rejected,
    Pending,
    Applied,
}

public sealed record Instance(EtcdInstanceReport Report, InstanceState State);

/// <summary>A change, and the folder through which to revert it.</summary>
public sealed record HistoryItem(string Folder, EtcdSettingsHistoryEntry Entry);

/// <summary>A list that needs its own permissions, and why it is incomplete if it is.</summary>
public sealed record Listing<T>(IReadOnlyList<T> Items, string? Problem);

/// <summary>Everything that the page shows for one set of layers.</summary>
internal sealed record SettingsView(IReadOnlyList<EtcdEffectiveSetting> Settings, Listing<Instance> Instances, Listing<HistoryItem> History);
