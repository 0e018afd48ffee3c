using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Core;

/// <summary>Everything that can change a provider's state. Its sender has done the reading, so that an outage does not hold up the loop.</summary>
internal abstract record ReloadEvent
{
    /// <summary>All keys were read. The result is whether the settings match them.</summary>
    /// <param name="View">The keys.</param>
    /// <param name="Before">The state's view when the read began. A newer one may have arrived since.</param>
    public sealed record Read(StoreView View, StoreView? Before) : ReloadEvent
    {
        /// <summary>If there are no keys, a similar selection that has some.</summary>
        public string? OtherSpelling { get; init; }

        /// <summary>The outcome of running the asynchronous parsers again; null if they were not.</summary>
        public ParsedValues? Refreshed { get; init; }
    }

    /// <summary>A load that the application asked for has failed. It began when the state had the view <paramref name="Before"/>.</summary>
    public sealed record ReadFailed(Exception Failure, string Reason, StoreView? Before) : ReloadEvent;

    /// <summary>A watch has led from one view to the next. The result is false if the state no longer has the first.</summary>
    /// <param name="From">The view that the change applies to.</param>
    /// <param name="To">The view with it.</param>
    /// <param name="HasSettings">False if no setting's key has changed.</param>
    public sealed record Advanced(StoreView From, StoreView To, bool HasSettings) : ReloadEvent;

    /// <summary>etcd has confirmed the view, and with a revision also that nothing has changed up to it.</summary>
    public sealed record Confirmed(long? Revision = null) : ReloadEvent;

    /// <summary>The view can no longer be followed, possibly because the store was replaced.</summary>
    public sealed record ViewLost(Exception? Replacement = null) : ReloadEvent;

    /// <summary>The asynchronous parsers have run again for the keys in use.</summary>
    public sealed record ParsersRefreshed(ParsedValues Values) : ReloadEvent;

    /// <summary>It is time to try a rejected revision again.</summary>
    public sealed record RetryDue : ReloadEvent;

    /// <summary>The result is whether the overlay is visible.</summary>
    public sealed record ShowOverlay(IOverlay Overlay) : ReloadEvent;

    /// <param name="Newest">Newer keys, to go straight to if they contain the overlay's changes; null for none.</param>
    public sealed record HideOverlay(StoreView? Newest) : ReloadEvent;

    /// <summary>A plug-in examines the settings between two revisions. The result is whether they were replaced.</summary>
    public sealed record Examine(Func<IReloadContext, Task<Verdict?>> Run) : ReloadEvent;
}

/// <summary>The outcome of <see cref="ReloadEvent.Examine"/>.</summary>
/// <param name="IsProvisional">The new <see cref="ReloadState.IsProvisional"/>.</param>
/// <param name="Fallback">Settings to use instead, and why; null to keep them.</param>
internal sealed record Verdict(bool IsProvisional, (SettingsSnapshot Settings, EtcdConfigurationException Reason)? Fallback = null);
