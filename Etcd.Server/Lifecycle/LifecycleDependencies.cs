using System.Security.Cryptography;
using Etcd.Server.Archive;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Peers;
using Etcd.Server.Wal;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle;

/// <summary>The lifecycle's external dependencies, except for its ports. The simulator replaces each of them.</summary>
internal sealed record LifecycleDependencies(ServerOptions Options, IFileSystem Files, IPeerCalls Calls, IReportCalls Reports, TimeProvider Clock, ILogger Log)
{
    public MemberFolders Folders { get; } = new MemberSettings(Options).Folders;

    public StartRecords Starts { get; init; } = new(Files, new MemberSettings(Options).Folders.Member, !Options.UnsafeNoFsync);

    /// <summary>The decision function. The simulator replaces it for mutation testing.</summary>
    public Func<ServerOptions, LifecycleFacts, LifecycleDecision> Rules { get; init; } = LifecycleRules.Decide;

#pragma warning disable RS0030 // These are what is injected.
    /// <summary>Generates a unique alphanumeric name.</summary>
    public Func<string> NewName { get; init; } = static () => RandomNumberGenerator.GetHexString(16, lowercase: true);

    /// <summary>Runs work in the background, while the caller may block on its result.</summary>
    public Action<Action> RunInBackground { get; init; } = static work => Task.Run(work);
#pragma warning restore RS0030

    public Func<CancellationToken, IArchiveTarget> OpenArchive { get; init; } = cancellation => Options.Archive.Open(Files, "recovery", cancellation);

    /// <summary>The WAL options for a recovered cluster.</summary>
    public WalOptions Wal { get; init; } = new();

    public bool HasData => WriteAheadLog.Exists(Files, Options.EffectiveWalDir);

    public LifecycleDecision Decide(LifecycleFacts lifecycleFacts) => Rules(Options, lifecycleFacts);

    /// <summary>Runs a call with a time limit.</summary>
    public async Task<T> WithTimeoutAsync<T>(TimeSpan timeout, Func<CancellationToken, Task<T>> call, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(timeout, Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        return await call(either.Token);
    }

    /// <summary>Renames the directory of a stopped member by adding a suffix, and a number if that name is taken.</summary>
    /// <returns>The new path.</returns>
    public string SetAside(string suffix)
    {
        WriteAheadLog.RequireUnlocked(Files, Options.EffectiveWalDir);
        string path = Folders.Member + suffix;
        for (int number = 2; Files.DirectoryExists(path) || Files.FileExists(path); number++)
            path = $"{Folders.Member}{suffix}.{number}";

        Files.Rename(Folders.Member, path);
        Files.SyncDirectory(Path.GetDirectoryName(Folders.Member)!);
        return path;
    }
}
