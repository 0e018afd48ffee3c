namespace Etcd.Client.Hosting;

/// <summary>What the options of elections and of work have in common.</summary>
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
