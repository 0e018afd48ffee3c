namespace Etcd.Protocol.Hosting;

/// <summary>
/// Lets rollouts judge a host's elections, schedules and partitions. The two packages share only this assembly. Work is named as in
/// <c>the election 'billing'</c>. Any thread.
/// </summary>
internal interface IWorkObserver
{
    /// <summary>Counts the services that run here: 1 at a start, -1 at an end, and 0 to say only that the work exists.</summary>
    void OnRunning(string work, int change);

    void OnResult(string work, bool succeeded);
}
