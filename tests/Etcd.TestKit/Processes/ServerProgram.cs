namespace Etcd.TestKit.Processes;

/// <summary>A program that can run as the server in a test.</summary>
/// <param name="Name">Its name in test output.</param>
/// <param name="Command">The server's name or file, not a wrapper, so that signals reach the server itself.</param>
internal sealed record ServerProgram(string Name, string Command)
{
    private static readonly string[] Experimental = ["--watch-progress-notify-interval", "--snapshot-catchup-entries"];

    public static ServerProgram Real { get; } = new("etcd", "etcd");

    /// <summary>This project's server: the file that ETCD_SERVER names, or the one in the output folder of the tests that reference it.</summary>
    public static ServerProgram Ours { get; } = new(
        "ours",
        Environment.GetEnvironmentVariable("ETCD_SERVER") is { Length: > 0 } named
            ? named
            : Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "Etcd.Server.exe" : "Etcd.Server"));

    /// <summary>
    /// The program that is compared with the real etcd: this project's, or the real etcd too if ETCD_COMPARE is "self", which checks the comparison
    /// itself.
    /// </summary>
    public static ServerProgram Tested { get; } = Environment.GetEnvironmentVariable("ETCD_COMPARE") == "self" ? Real : Ours;

    /// <summary>The file to run; see <see cref="ExternalPrograms.Resolve"/>.</summary>
    public string Executable => ExternalPrograms.Resolve(Command);

    /// <summary>The flag's name in this program: 3.5 has some of 3.7's flags only under an <c>--experimental-</c> name.</summary>
    public string Flag(string flag) =>
        this == Real && Experimental.Any(f => flag.StartsWith(f, StringComparison.Ordinal))
            ? "--experimental-" + flag[2..]
            : flag;
}
