namespace Etcd.Client.Hosting;

/// <summary>The options that elections, schedules and partitions have in common.</summary>
internal interface ISessionOptions
{
    TimeSpan TimeToLive { get; }

    TimeSpan StopTimeout { get; }

    TimeSpan RetryDelay { get; }

    TimeSpan? StartupWait { get; }

    bool IsShared { get; }

    string? ClientKey { get; }

    IEnumerable<string> FindProblems();
}
