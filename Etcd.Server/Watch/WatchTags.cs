namespace Etcd.Server.Watch;

/// <summary>The tags of a WatchResponse, its header and its events: <c>number &lt;&lt; 3 | wire type</c>.</summary>
internal static class WatchTags
{
    public const byte HeaderTag = 1 << 3 | 2;
    public const byte WatchIdTag = 2 << 3;
    public const byte CreatedTag = 3 << 3;
    public const byte CanceledTag = 4 << 3;
    public const byte CompactRevisionTag = 5 << 3;
    public const byte CancelReasonTag = 6 << 3 | 2;
    public const byte FragmentTag = 7 << 3;
    public const byte EventsTag = 11 << 3 | 2;

    public const byte ClusterIdTag = 1 << 3;
    public const byte MemberIdTag = 2 << 3;
    public const byte RevisionTag = 3 << 3;
    public const byte RaftTermTag = 4 << 3;

    public const byte EventTypeTag = 1 << 3;
    public const byte EventKeyValueTag = 2 << 3 | 2;
    public const byte EventPreviousTag = 3 << 3 | 2;
}
