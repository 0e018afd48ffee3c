using Etcd.TestKit;

namespace Etcd.Server.Tests.Archive.Model;

/// <summary>Restores give the exact state or fail clearly, and only a lock's holder passes its fence (<see cref="BackupRun"/>).</summary>
[Trait("Category", "Random")]
public sealed class BackupModelTests(ITestOutputHelper output)
{
    [Fact]
    public void Backups_and_locks_match_the_model() => Run(4);

    [Fact]
    [Trait("Category", "CI")]
    public void Backups_and_locks_match_the_model_in_fifteen_runs() => Run(15);

    [Fact]
    [Trait("Category", "Slow")]
    public void Backups_and_locks_match_the_model_in_a_thousand_runs() => Run(1000);

    private void Run(int seeds)
    {
        (int exact, int refused) = (0, 0);
        Seeded.Each(seeds, seed =>
        {
            var run = new BackupRun(seed);
            if (Record.Exception(run.Run) is { } failure)
                Assert.Fail(string.Join('\n', [$"{failure}", .. run.Trace, .. run.Objects()]));

            (exact, refused) = (exact + run.Exact, refused + run.Refused);
        });
        output.WriteLine($"{exact} exact restores, {refused} refused");
    }
}
