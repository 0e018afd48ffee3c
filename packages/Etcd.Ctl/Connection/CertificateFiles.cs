using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Server.Tls.Trust;

namespace Etcd.Ctl.Connection;

/// <summary>Validates the certificate files. Errors use etcdctl's wording, and name the flag or variable at fault.</summary>
internal static class CertificateFiles
{
    /// <summary>Checks the files that the flags name; null stands for a flag that is not set.</summary>
    /// <exception cref="CommandFailedException">A file is missing, or cannot be read.</exception>
    public static void Check(
        Invocation call, Flag<string> certificateFlag, string? certificate,
        Flag<string> keyFlag, string? key, Flag<string> authoritiesFlag, string? authorities)
    {
        (Flag<string> Flag, string? File)[] files = [(certificateFlag, certificate), (keyFlag, key), (authoritiesFlag, authorities)];
        if (Array.Find(files, static given => PemFiles.IsContent(given.File)).Flag is { } misused)
            throw Refusals.BadArguments($"{call.NameOf(misused)} is the content of a PEM file, not a path");

        if (certificate is null != key is null)
        {
            throw Refusals.BadArguments($"KeyFile and CertFile must both be present[key: {key}, "
                + $"cert: {certificate}] ({call.NameOf(keyFlag)} and {call.NameOf(certificateFlag)})");
        }

        foreach ((Flag<string> flag, string? file) in files)
        {
            if (file is not null && FindProblem(file) is { } problem)
                throw Refusals.BadArguments($"open {file}: {problem} ({call.NameOf(flag)})");
        }
    }

    private static string? FindProblem(string file)
    {
        try
        {
            // A pipe, such as bash's <(...), can be read only once, which the client does.
            return Directory.Exists(file) ? "is a directory"
                : FileKind.IsSpecial(file) ? null
                : File.ReadAllText(file).Contains("-----BEGIN ", StringComparison.Ordinal) ? null
                : "it is not in PEM format";
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return "no such file or directory";
        }
        catch (UnauthorizedAccessException)
        {
            return "permission denied";
        }
    }
}
