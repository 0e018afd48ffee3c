using Etcd.Server.Hosting.Flags;
using static Etcd.Reference.Markdown;

namespace Etcd.Reference;

/// <summary>The server's flags, from the definitions that it parses.</summary>
internal static class FlagTables
{
    public static string Generate() => $"""
        {TableOf(SupportedFlags.All)}

        ## Accepted without effect

        {TableOf(IgnoredFlags.All)}

        ## Flags of older etcd versions

        {string.Join(", ", LegacyFlags.All.Select(flag => Code("--" + flag.Name)))}
        """;

    private static string TableOf(IEnumerable<Flag<ServerOptions>> flags) =>
        Table(["Flag", "Default", "Meaning"], flags.Select(flag => new[] { Code("--" + flag.Name), Code(flag.Default), Text(flag.Help) }));
}
