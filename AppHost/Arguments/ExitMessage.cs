namespace AppHost.Arguments;

/// <summary>A message to print instead of starting the cluster.</summary>
internal sealed record ExitMessage(string Text, int ExitCode)
{
    private const string Usage = """
        Starts an etcd cluster, waits until it is healthy and keeps it running until Ctrl+C.

        dotnet run --project AppHost [-- options]

          --members N      1, 3 or 5 members, etcd-0 and so on (default 3)
          --port-base N    client port of the first member; its peer port is N+1, and each further member has the next
                           two (default: clients on 2379, 22379, 32379, 42379, 52379 if free, each peer port one above)
          --fresh          delete the cluster's data first
          --cluster NAME   name of the cluster; its data is in AppHost/.data/NAME (default etcd)
          --no-samples     the cluster alone, without the applications of samples/
          --help           this text

          Etcd:Executable=PATH   start that etcd binary in place of the project
          Etcd:Archive=PLACE     archive every write to a directory or s3://bucket/prefix
          Etcd:Tls=true          serve clients over TLS
          Etcd:Image=IMAGE       publish this image instead of a Dockerfile (docs/deploy.md)
          Etcd:Plaintext=refused publish with TLS from a CA (docs/apphost.md)
          Etcd:Browser:Url=URL   publish the key browser (docs/apphost.md)
          Section:Key=VALUE      any other configuration of the host

        While it runs: stop, start or restart and a member's name, status, help.
        """;

    public static ExitMessage Help { get; } = new(Usage, 0);

    public static ExitMessage Refusal(string reason) => new($"AppHost: {reason}.{Environment.NewLine}{Environment.NewLine}{Usage}", 2);

    /// <summary>Says why the cluster cannot start, and which options may help.</summary>
    public static ExitMessage Failure(string reason) => new(
        $"{reason}{Environment.NewLine}Options: --port-base for other ports, --cluster for a separate cluster, "
        + "--members to match the existing data, --fresh to delete the data.",
        1);

    /// <summary>Prints the text, to standard error if it is an error, and returns the exit code.</summary>
    public int Print()
    {
        (ExitCode == 0 ? Console.Out : Console.Error).WriteLine(Text);
        return ExitCode;
    }
}
