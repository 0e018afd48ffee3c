using System.Globalization;

namespace Etcd.Server.Tests.Archive.Model;

/// <summary>Restores give the exact state or fail clearly, and only a lock's holder passes its fence (<see cref="BackupRun"/>).</summary>
public sealed class BackupModelTests(ITestOutputHelper output)
{
    /// <summary>ETCD_BACKUP_SEED runs one seed instead.</summary>
    [Fact]
    public void Backups_and_locks_match_the_model() => Run(
        Environment.GetEnvironmentVariable("ETCD_BACKUP_SEED") is { } seed ? [int.Parse(seed, CultureInfo.InvariantCulture)] : Enumerable.Range(1, 15));

    [Fact]
    [Trait("Category", "Slow")]
    public void A_thousand_runs() => Run(Enumerable.Range(1, 1000));

    private void Run(IEnumerable<int> seeds)
    {
        var failures = new List<string>();
        (int exact, int refused) = (0, 0);
        foreach (int seed in seeds.TakeWhile(_ => failures.Count < 10))
        {
            var run = new BackupRun(seed);
            if (Record.Exception(run.Run) is { } failure)
                failures.Add(string.Join('\n', [$"seed {seed}: {failure}", .. run.Trace, .. run.Objects()]));

            (exact, refused) = (exact + run.Exact, refused + run.Refused);
        }

        output.WriteLine($"{exact} exact restores, {refused} refused");
        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
    }
}
