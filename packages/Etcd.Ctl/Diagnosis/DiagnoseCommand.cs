using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Diagnosis;

/// <summary>
/// <c>diagnose</c>: reports a cluster's problems, and the commands that fix them. etcd's own etcdctl has no such command.
/// </summary>
internal sealed class DiagnoseCommand : ClientCommand
{
    private readonly Flag<string> _bundle = Flag.Text("bundle", "also write a new ZIP file for bug reports, without values or secrets", "");
    private readonly Flag<bool> _security = Flag.Switch("security", "report what a security review would find, instead of faults");

    public DiagnoseCommand()
        : base("diagnose [options]", "Reports what is wrong with the cluster, and what to do", CommandGroups.Utility)
    {
        Add(_bundle, _security);
    }

    public override string Details => """
        Reports what is wrong with the cluster, and what to do.

        Checks the quorum, members, versions, disks, alarms, space, memory, compaction, certificates, the archive and applications' settings.
        It changes no data, and works without a quorum. With authentication, run it as root and give it all endpoints.

        With --security, it lists plaintext clients, services that use root, users with too many rights, and missing authentication,
        audit logs and backups instead.

        Exit codes: 0 for no findings, 1 for findings, 2 if no endpoint responds.

          etcdctl diagnose
          etcdctl diagnose --security
          etcdctl diagnose -w json --bundle report.zip
        """;

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(0, "diagnose takes no arguments; pass the members with --endpoints");
        await using var server = ServerConnection.Open(call);
        if (server.Style.Format is not ("simple" or "json"))
            throw new CommandFailedException(ExitCodes.BadFeature, $"{server.Style.Format} is not supported by diagnose; use simple or json");

        string bundle = call.Get(_bundle);
        if (call.Has(_bundle) && (bundle.Length == 0 || Path.Exists(bundle)))
            throw Refusals.BadArguments($"--bundle needs the name of a file that does not exist yet, not '{bundle}'");

        if (bundle.Length > 0 && Path.GetDirectoryName(Path.GetFullPath(bundle)) is var directory && !Directory.Exists(directory))
            throw Refusals.BadArguments($"--bundle names a file in '{directory}', which is no directory");

        DiagnosisReport report = call.Get(_security)
            ? await DiagnosisReport.CreateForSecurityAsync(server.Client, server.Settings.Options, cancellation)
            : await DiagnosisReport.CreateAsync(server.Client, server.Settings.Options, cancellation);
        server.Print(new CommandOutput
        {
            Simple = output =>
            {
                foreach (string line in report.Lines().SkipWhile(static line => line.Length == 0))
                    output.WriteLine(line);
            },
            Json = json => DiagnosisJson.Write(json, report, hasQuotes: true),
        });
        if (bundle.Length > 0)
        {
            await using (var file = new FileStream(bundle, FileMode.CreateNew))
                DiagnosisBundle.Write(file, report);

            call.Terminal.Error.WriteLine($"Saved {bundle}");
        }

        if (report.Findings.Count > 0)
            throw new CommandFailedException(report.Facts.Endpoints.Any(static e => e.Last.Responds) ? ExitCodes.Error : ExitCodes.BadConnection);
    }
}
