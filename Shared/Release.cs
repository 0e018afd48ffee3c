using System.Reflection;

namespace Etcd.Server.Primitives;

/// <summary>This project's own version, as opposed to the etcd version that it reports. The tools and the key browser compile this file too.</summary>
internal static class Release
{
    private const int CommitLength = 8;

    // The SDK appends the commit: 1.2.3+0123abcd...
    private static readonly string[] Parts = typeof(Release).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+');

    public static string Version => Parts[0];

    /// <summary>"unknown" for a build outside a clone, unless it was given SourceRevisionId.</summary>
    public static string Commit { get; } = Parts is [_, { Length: > 0 } commit, ..] ? commit[..Math.Min(commit.Length, CommitLength)] : "unknown";

    public static string Text => $"{Version} (commit {Commit})";
}
