namespace Etcd.Server.Archive.Reading;

/// <content>Supports timelines that were written by releases without marks.</content>
internal sealed partial class TimelineSelector
{
    /// <summary>
    /// Whether a timeline's last state is assumed to be valid at any later time. Older releases did not record how long a cluster
    /// was idle.
    /// </summary>
    public static bool IsOpenEnded(Lineage lineage, Timeline timeline) => timeline.IsUnmarked && timeline.Name == lineage.Newest.Name;
}
