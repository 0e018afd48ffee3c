using Etcd.Configuration.Rollouts;
using Etcd.Configuration.Rollouts.Driver;
using Etcd.Configuration.Rollouts.Instance;

namespace Etcd.Configuration.Tests.Rollouts;

/// <summary>
/// Goal: noise rarely aborts a healthy change, and a harmful one is found. Method: seeded traffic through three stages of two minutes. Services
/// have 2 to 12 instances, 0.5 to 200 requests per second on each, and fail up to 10% of them, some instances more than others. There are shared
/// outages, one-second bursts on single instances, and flapping health checks.
/// </summary>
public sealed class StageJudgeTests
{
    // A bound on a rate fails for some seeds by chance, so these are fixed.
    [Fact]
    [Trait("Category", "CI")]
    public void Fewer_than_ten_of_a_thousand_healthy_changes_are_rolled_back() => Fewer_than_one_in_a_hundred_healthy_changes_are_rolled_back(1000);

    [Theory]
    [InlineData(200)]
    public void Fewer_than_one_in_a_hundred_healthy_changes_are_rolled_back(int runs)
    {
        string[] aborts = [.. Enumerable.Range(0, runs).Select(static seed => Run(seed, harm: 0)).OfType<string>()];

        TestContext.Current.TestOutputHelper!.WriteLine($"{aborts.Length} of {runs} were rolled back.");
        Assert.True(aborts.Length < runs / 100, $"{aborts.Length}\n{string.Join('\n', aborts.Take(20))}");
    }

    [Theory]
    [InlineData(1.0, 100)]
    [InlineData(0.3, 95)]
    public void A_change_that_fails_requests_is_rolled_back(double harm, int leastOf100) =>
        Assert.InRange(Enumerable.Range(0, 100).Count(seed => Run(seed, harm) is not null), leastOf100, 100);

    [Fact]
    public void A_batch_that_fails_at_once_fails_the_stage()
    {
        var judge = new SignalJudge();

        Assert.Null(judge.Add(new Calls(500, 500), default, new Calls(500, 0)));
        Assert.NotNull(judge.Conclude(new Calls(500, 0)));
    }

    [Fact]
    public void Only_requests_that_do_not_end_in_time_are_slow()
    {
        var clock = new FakeTimeProvider();
        Calls sum = default;
        var requests = new SlowRequests(calls => sum += calls, clock);
        SlowRequests.Request earlier = requests.Start();
        requests.Start();
        requests.Restart();
        requests.End(earlier, isTraffic: true);
        for (int i = 0; i < 100; i++)
        {
            SlowRequests.Request request = requests.Start();
            double seconds = i % 7 * 0.7;
            clock.Advance(TimeSpan.FromSeconds(seconds));
            if (i % 10 != 0)
                requests.End(request, isTraffic: true);
            if (i % 10 == 1)
                requests.End(request, isTraffic: false);
            clock.Advance(TimeSpan.FromSeconds(i % 50 == 0 ? 1000 : 0.013));
        }

        clock.Advance(TimeSpan.FromSeconds(7));
        requests.Flush();
        Assert.Equal(new Calls(90, 10), sum);
    }

    [Fact]
    public void Replicas_with_one_name_are_separate_instances() => Assert.Equal(2, FleetInstance.Of(
        [.. "aab".Select(static (process, i) => new EtcdInstanceReport("orders", "same", ["c/"], 1) { Rollout = new($"{i}") { Process = $"{process}" } })], "r", ["c/k"]).Length);

    private static string? Run(int seed, double harm)
    {
        var random = new Random(seed);
        double traffic = 0.5 * Math.Pow(400, random.NextDouble());
        double usual = random.GetItems([0, 0.001, 0.01, 0.05, 0.1], 1)[0];
        Instance[] all = [.. Enumerable.Range(0, random.Next(2, 13)).Select(i => new Instance($"{i}", usual * (0.5 + random.NextDouble())))];
        int outage = 0;
        for (int second = 0; second < 45; second++)
            Second();

        foreach (EtcdRolloutStage stage in new EtcdRolloutOptions().Stages)
        {
            int size = stage.SizeFor(all.Length);
            if (all[size - 1].IsCanary)
                continue;
            var judge = new StageJudge("orders", all.Where(static i => i.IsCanary).Select(static i => i.Report()));
            Array.ForEach(all[..size], static i => i.IsCanary = true);
            for (int second = 0; second < 120; second++)
            {
                // Without controls, an outage is indistinguishable from harm, and going back is right.
                Second(mayFailTogether: size < all.Length && second < 115);
                if (judge.Observe([.. all[..size].Select(static i => i.Report())], [.. all[size..].Select(static i => i.Report())]) is { } reason)
                    return $"{seed}: {reason}";
            }

            if (judge.Conclude() is { } verdict)
                return $"{seed}, at the end: {verdict}";
        }

        return null;

        void Second(bool mayFailTogether = true)
        {
            outage = outage > 0 ? outage - 1 : mayFailTogether && random.Next(300) == 0 ? random.Next(1, 6) : 0;
            foreach (Instance instance in all)
            {
                double rate = Math.Max(outage > 0 ? 0.8 : random.Next(300) == 0 ? 0.5 : instance.Rate, instance.IsCanary ? harm : 0);
                int total = (int)((2 * traffic * random.NextDouble()) + random.NextDouble());
                int failed = 0;
                for (int i = 0; i < total && rate > 0; i++)
                    failed += random.NextDouble() < rate ? 1 : 0;
                instance.Add(new Calls(total, failed), isUnhealthy: outage > 0 || random.Next(100) == 0);
            }
        }
    }

    private sealed class Instance(string name, double rate)
    {
        private SignalReport _calls;
        private long _samples;
        private bool _isUnhealthy;

        public double Rate => rate;

        public bool IsCanary { get; set; }

        public void Add(Calls calls, bool isUnhealthy) => (_calls, _isUnhealthy, _samples) =
            (IsCanary ? _calls with { Candidate = _calls.Candidate + calls } : _calls with { Current = _calls.Current + calls }, isUnhealthy, _samples + 1);

        public FleetInstance Report() => new("r", [new("orders", name, [], 1)
        {
            Rollout = new(name)
            {
                Id = "r",
                State = IsCanary ? CandidateState.Running : CandidateState.Valid,
                Sample = _samples,
                WorseChecks = _isUnhealthy ? ["database"] : [],
                Signals = new Dictionary<string, SignalReport> { ["http"] = _calls },
            },
        }]);
    }
}
