namespace Etcd.Bench.Faults.Injection;

/// <summary>Checks what fault injection needs, before anything is built or started.</summary>
internal static class Prerequisites
{
    private static readonly (string Program, string Package)[] Programs = [("ip", "iproute2"), ("tc", "iproute2"), ("nft", "nftables")];

    public static void Check()
    {
        if (!Environment.IsPrivilegedProcess)
            throw new SetupException("`faults` must run as root: it creates network namespaces.");
        if (!Seccomp.IsSupported)
            throw new SetupException("`faults` needs an x64 or Arm64 processor.");
        string[] folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
        foreach ((string program, string package) in Programs)
        {
            if (!folders.Any(folder => File.Exists(Path.Combine(folder, program))))
                throw new SetupException($"`faults` needs `{program}` on the PATH. Install the {package} package.");
        }

        // Root in a container may still lack the capability.
        new NetworkNamespace().Dispose();
    }
}
