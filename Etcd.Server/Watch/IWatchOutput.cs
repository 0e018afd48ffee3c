namespace Etcd.Server.Watch;

/// <summary>The sending side of one watch stream: writes its responses to the client.</summary>
internal interface IWatchOutput
{
    /// <summary>
    /// Responses were queued since the last call. <see cref="WatchStream.TryTake"/> returns them, unless they were taken meanwhile or the
    /// stream was closed. Called from any thread, concurrently. The caller has other streams to notify and may hold the hub's lock: return
    /// soon. The implementation may take and write responses here. It must not throw: that would end the member.
    /// </summary>
    void OnAvailable();
}
