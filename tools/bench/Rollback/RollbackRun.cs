using System.Diagnostics;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Etcd.Bench.Restore;
using Etcd.Client;

namespace Etcd.Bench.Rollback;

/// <summary>Fills a member, deletes everything, and has another process bring it back.</summary>
internal sealed class RollbackRun(RunningServer server, int keys)
{
    private static readonly TimeSpan Baseline = TimeSpan.FromSeconds(5);

    private readonly BenchMember _member = server.Members[0];

    private string Url => $"http://127.0.0.1:{_member.Port}";

    public async Task<RollbackFigures> RunAsync(CancellationToken stop)
    {
        RestoreLoad.Fill(server, keys, stop);
        await using var client = new EtcdClient(Url);
        long revision = (await client.Kv.DeleteAsync(RollbackClientCommand.Range, cancellationToken: stop).ConfigureAwait(false)).Revision - 1;
        using var baseline = new CancellationTokenSource(Baseline);
        LatencyHistogram before = await PutAsync(client, baseline.Token, stop).ConfigureAwait(false);

        using var rolling = new CancellationTokenSource();
        Task<LatencyHistogram> puts = PutAsync(client, rolling.Token, stop);
        string said = await RollBackAsync(revision, stop).ConfigureAwait(false);
        await rolling.CancelAsync().ConfigureAwait(false);
        LatencyHistogram during = await puts.ConfigureAwait(false);
        if (said.Split(' ') is not [var restored, var check, var seconds, var bytes] || Number(restored) != keys)
            throw server.Explain($"the rollback has not brought back {keys} keys; it said '{said}'");

        return new RollbackFigures(Number(check), Number(seconds), (long)Number(bytes), before, during);
    }

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static async Task<LatencyHistogram> PutAsync(EtcdClient client, CancellationToken end, CancellationToken stop)
    {
        var times = new LatencyHistogram();
        while (!end.IsCancellationRequested)
        {
            long began = Stopwatch.GetTimestamp();
            await client.Kv.PutAsync("beside", "v", cancellationToken: stop).ConfigureAwait(false);
            times.Record((long)Stopwatch.GetElapsedTime(began).TotalNanoseconds);
        }

        return times;
    }

    private async Task<string> RollBackAsync(long revision, CancellationToken stop)
    {
        string[] arguments = [RollbackClientCommand.Name, Url, revision.ToString(CultureInfo.InvariantCulture)];
        using Process process = Process.Start(new ProcessStartInfo(Environment.ProcessPath!, arguments) { RedirectStandardOutput = true })!;
        try
        {
            return (await process.StandardOutput.ReadToEndAsync(stop).ConfigureAwait(false)).Trim();
        }
        finally
        {
            if (!process.HasExited)
                process.Kill();
        }
    }
}
