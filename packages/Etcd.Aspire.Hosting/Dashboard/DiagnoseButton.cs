using Etcd.Client;
using Etcd.Ctl.Diagnosis;

namespace Aspire.Hosting.Dashboard;

/// <summary>Shows the report of <c>etcdctl diagnose</c> in the dashboard.</summary>
internal static class DiagnoseButton
{
    // Always enabled: it is needed most when the cluster does not run.
    public static IResourceBuilder<EtcdClusterResource> WithDiagnoseButton(this IResourceBuilder<EtcdClusterResource> cluster) => cluster.WithCommand(
        "diagnose",
        "Diagnose",
        context => RunAsync(cluster.Resource, context.CancellationToken),
        new CommandOptions { IconName = "Stethoscope", Description = "Reports what is wrong with the cluster, and what to do." });

    private static async Task<ExecuteCommandResult> RunAsync(EtcdClusterResource cluster, CancellationToken cancellationToken)
    {
        var options = EtcdClientOptions.Parse(await cluster.OwnConnectionString.GetValueAsync(cancellationToken) ?? "");
        options.Timeout = TimeSpan.FromSeconds(5);
        await using var client = new EtcdClient(options);
        DiagnosisReport report = await DiagnosisReport.CreateAsync(client, options, cancellationToken);
        var text = new CommandResultData { Value = string.Join('\n', report.Lines()), Format = CommandResultFormat.Text, DisplayImmediately = true };
        return report.Findings.Count == 0 ? CommandResults.Success(report.Conclusion, text) : CommandResults.Failure(report.Conclusion, text);
    }
}
