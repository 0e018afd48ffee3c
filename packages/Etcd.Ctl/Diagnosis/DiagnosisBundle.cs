using System.IO.Compression;
using System.Text;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Ctl.Diagnosis;

/// <summary>A ZIP file for bug reports: the report and each member's metrics. It has no keys' values, credentials or text from applications.</summary>
internal static class DiagnosisBundle
{
    public static void Write(Stream file, DiagnosisReport report)
    {
        using var zip = new ZipArchive(file, ZipArchiveMode.Create, leaveOpen: true);
        using (Stream entry = zip.CreateEntry("report.json").Open())
        {
            var output = new ByteOutput(entry);
            new CommandOutput { Json = json => DiagnosisJson.Write(json, report, hasQuotes: false) }.Write("json", output);
            output.Flush();
        }

        // Members choose their own names, so those are not safe as file names.
        foreach ((int index, EndpointFacts endpoint) in report.Facts.Endpoints.Index())
        {
            if (endpoint.Last.Metrics is not { } metrics)
                continue;

            using Stream entry = zip.CreateEntry($"metrics-{index}-{Observation.Hex(endpoint.Last.Id)}.txt").Open();
            entry.Write(Encoding.UTF8.GetBytes(metrics.Text));
        }
    }
}
