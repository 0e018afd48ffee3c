namespace Etcd.Server.Archive;

/// <content>Recognizes timelines that were written by releases without marks.</content>
internal sealed partial record Timeline
{
    /// <summary>
    /// Whether only an older release wrote the timeline. It then does not record how long the cluster was idle after its end.
    /// </summary>
    public bool IsUnmarked => Marks.Count == 0 && TagNames.LineageIn(Tags) is null;
}
