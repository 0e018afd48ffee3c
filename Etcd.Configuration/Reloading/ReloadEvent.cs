using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Reloading;

/// <summary>
/// An event that can change a provider's state. The sender has already done any reading from etcd, so that an outage does not
/// block the loop.
/// </summary>
internal abstract record ReloadEvent
{
    /// <summary>All keys were read. The result is whether the settings match them.</summary>
    /// <param name="View">The keys.</param>
    /// <param name="Before">The state's view when the read began. A newer one may have arrived since.</param>
    public sealed record Read(StoreView View, StoreView? Before) : ReloadEvent
    {
        /// <summary>If there are no keys, a similarly spelled selection that does have keys.</summary>
        public string? OtherSpelling { get; init; }

        /// <summary>The outcome of running the asynchronous parsers again; null if they were not.</summary>
        public ParsedValues? Refreshed { get; init; }

        /// <summary>In the first load, the changes to start with; null for none.</summary>
        public IOverlay? InitialOverlay { get; init; }
    }

    /// <summary>A load that the application asked for has failed. It began when the state had the view <paramref name="Before"/>.</summary>
    public sealed record ReadFailed(Exception Failure, string Reason, StoreView? Before) : ReloadEvent;

    /// <summary>Watch events have advanced one view to the next. The result is false if the state no longer has the first view.</summary>
    /// <param name="From">The view that the change applies to.</param>
    /// <param name="To">The view with it.</param>
    /// <param name="HasSettings">False if no setting's key has changed.</param>
    /// <param name="Skips">Whether revisions in between have changed settings too.</param>
    public sealed record Advanced(StoreView From, StoreView To, bool HasSettings, bool Skips = false) : ReloadEvent;

    /// <summary>etcd has confirmed the view. A revision also confirms that nothing has changed up to that revision.</summary>
    public sealed record Confirmed(long? Revision = null) : ReloadEvent;

    /// <summary>The view can no longer be followed, possibly because the store was replaced.</summary>
    public sealed record ViewLost(Exception? Replacement = null) : ReloadEvent;

    /// <summary>The asynchronous parsers have run again for the keys in use.</summary>
    public sealed record ParsersRefreshed(ParsedValues Values) : ReloadEvent;

    /// <summary>It is time to try a rejected revision again.</summary>
    public sealed record RetryDue : ReloadEvent;

    /// <summary>Makes an overlay visible. The result is whether it was shown.</summary>
    public sealed record ShowOverlay(IOverlay Overlay) : ReloadEvent;

    /// <summary>Removes the overlay, also an initial one.</summary>
    /// <param name="Newest">A newer view to switch to directly if it contains the overlay's changes; null for none.</param>
    public sealed record HideOverlay(StoreView? Newest) : ReloadEvent;

    /// <summary>A plug-in examines the settings between two revisions. The result is whether they were replaced.</summary>
    public sealed record Examine(Func<IReloadContext, Task<ExamineResult?>> Run) : ReloadEvent;
}

/// <summary>The outcome of <see cref="ReloadEvent.Examine"/>.</summary>
/// <param name="IsProvisional">The new <see cref="ReloadState.IsProvisional"/>.</param>
/// <param name="Fallback">Settings to use instead, and why; null to keep them.</param>
internal sealed record ExamineResult(bool IsProvisional, (SettingsSnapshot Settings, EtcdConfigurationException Reason)? Fallback = null);
