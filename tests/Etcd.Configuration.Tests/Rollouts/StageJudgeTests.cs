using Etcd.Configuration.Rollouts;
using Etcd.Configuration.Rollouts.Driver;
using Etcd.Configuration.Rollouts.Instance;

namespace Etcd.Configuration.Tests.Rollouts;

/// <summary>
/// Goal: noise rarely aborts a healthy change, and a harmful one is found. Method: seeded traffic through three stages of two minutes. Services
/// have 2 to 12 instances, 0.5 to 200 requests per second on each, and fail up to 10% of them, some instances more than others. There are shared
/// outages, one-second bursts on single instances, flapping health checks, scanners that cause 404s, and latency spikes of up to 8 s.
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
        string[] aborts = [.. Enumerable.Range(0, runs).Select(static seed => Run(seed, "", 0)).OfType<string>()];

        TestContext.Current.TestOutputHelper!.WriteLine($"{aborts.Length} of {runs} were rolled back.");
        Assert.True(aborts.Length < runs / 100, $"{aborts.Length}\n{string.Join('\n', aborts.Take(20))}");
    }

    [Theory]
    [InlineData("errors", 1.0, 100)]
    [InlineData("errors", 0.3, 98)]
    [InlineData("errors everywhere", 1.0, 100)]
    [InlineData("4xx", 1.0, 100)]
    [InlineData("4xx", 0.5, 95)]
    [InlineData("latency", 1.0, 100)]
    public void A_change_that_harms_requests_is_rolled_back(string harm, double share, int leastOf100) =>
        Assert.InRange(Enumerable.Range(0, 100).Count(seed => Run(seed, harm, share) is not null), leastOf100, 100);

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

    private static string? Run(int seed, string harm, double share)
    {
        var random = new Random(seed);
        var options = new EtcdRolloutOptions();
        double traffic = 0.5 * Math.Pow(400, random.NextDouble());
        double[] usual = random.GetItems([0, 0.001, 0.01, 0.05, 0.1], 3);
        Instance[] all = [.. Enumerable.Range(0, random.Next(2, 13)).Select(i => new Instance($"{i}", usual[0] * (0.5 + random.NextDouble())))];
        int outage = 0, scan = 0, sharedSpike = 0;
        for (int second = 0; second < 45; second++)
            Second();

        var baselines = all.Select(static i => i.Report().Health!).ToDictionary(static report => report.Provider);
        foreach (int size in options.Stages.Select(stage => stage.SizeFor(all.Length)).Distinct())
        {
            var judge = new StageJudge("orders", all.Where(static i => i.IsCanary).Select(static i => i.Report()), baselines, options);
            Array.ForEach(all[..size], static i => i.IsCanary = true);
            for (int second = 0; second <= 120 || judge.Doubt is not null; second++)
            {
                // Without controls, an outage is indistinguishable from harm, and going back is right.
                Second(mayFailTogether: size < all.Length && second < 115);
                try
                {
                    judge.Observe(TimeSpan.FromSeconds(second), [.. all[..size].Select(static i => i.Report())], [.. all[size..].Select(static i => i.Report())], second >= 120);
                }
                catch (RolloutFailedException e)
                {
                    return $"{seed}, after {second} s: {e.Message}";
                }
            }
        }

        return null;

        int Episode(int left, int secondsMax) => left > 0 ? left - 1 : random.Next(300) == 0 ? random.Next(1, secondsMax + 1) : 0;

        int Some(int total, double rate)
        {
            int count = 0;
            for (int i = 0; i < total && rate > 0; i++)
                count += random.NextDouble() < rate ? 1 : 0;
            return count;
        }

        void Second(bool mayFailTogether = true)
        {
            (outage, scan, sharedSpike) = (outage > 0 || mayFailTogether ? Episode(outage, 5) : 0, Episode(scan, 8), Episode(sharedSpike, 8));
            foreach (Instance instance in all)
            {
                double Harm(string kind) => (instance.IsCanary && harm == kind) || (all[0].IsCanary && harm == $"{kind} everywhere") ? share : 0;

                instance.Spike = Episode(instance.Spike, 3);
                int total = (int)((2 * traffic * random.NextDouble()) + random.NextDouble()), strays = scan > 0 ? random.Next(5) : 0;
                int failed = Some(total, Math.Max(outage > 0 ? 0.8 : random.Next(300) == 0 ? 0.5 : instance.Rate, Harm("errors")));
                instance.Add(SignalNames.Http, new Calls(total + strays, failed));
                instance.Add(SignalNames.Refused, new Calls(0, strays + Some(total - failed, Math.Max(usual[1], Harm("4xx")))));
                bool isSlow = sharedSpike + instance.Spike + Harm("latency") > 0;
                int slow = isSlow ? total : Some(total, 3 * usual[2]);
                foreach (string name in SignalNames.SlowerThan.Select(static limit => limit.Name))
                {
                    instance.Add(name, new Calls(0, slow));
                    slow = isSlow ? slow : Some(slow, 0.4);
                }

                instance.Sample(isUnhealthy: outage > 0 || random.Next(100) == 0);
            }
        }
    }

    private sealed class Instance(string name, double rate)
    {
        private readonly Dictionary<string, SignalReport> _calls = [];
        private long _samples;
        private bool _isUnhealthy;

        public double Rate => rate;

        public bool IsCanary { get; set; }

        public int Spike { get; set; }

        public void Add(string signal, Calls calls)
        {
            SignalReport sum = _calls.GetValueOrDefault(signal);
            _calls[signal] = IsCanary ? sum with { Candidate = sum.Candidate + calls } : sum with { Current = sum.Current + calls };
        }

        public void Sample(bool isUnhealthy) => (_isUnhealthy, _samples) = (isUnhealthy, _samples + 1);

        public FleetInstance Report() => new("r", [new("orders", name, [], 1)
        {
            Rollout = new(name)
            {
                Id = "r",
                State = IsCanary ? CandidateState.Running : CandidateState.Valid,
                Sample = _samples,
                WorseChecks = _isUnhealthy ? ["database"] : [],
                Signals = new Dictionary<string, SignalReport> { [SignalNames.Http] = _calls[SignalNames.Http] },
                Details = new Dictionary<string, SignalReport>(_calls),
            },
        }]);
    }
}
