using System.Text.Json;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Management;
using Etcd.Configuration.Rollouts;
using Microsoft.Extensions.Logging;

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
    [Trait("Category", "CI")]
    public void Fewer_than_one_in_a_hundred_healthy_changes_are_rolled_back(int runs)
    {
        string[] aborts = [.. Enumerable.Range(0, runs).Select(static seed => Run(seed, "", 0)).OfType<string>()];

        TestContext.Current.TestOutputHelper!.WriteLine($"{aborts.Length} of {runs} were rolled back.");
        Assert.True(aborts.Length < runs / 100, $"{aborts.Length}\n{string.Join('\n', aborts.Take(20))}");
    }

    /// <summary>Each call also has one of 30 routes, whose shares fall as 1/n, and some loggers have errors now and then. That takes longer.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public void Single_routes_and_logged_errors_do_not_roll_back_more()
    {
        string[] aborts = [.. Enumerable.Range(13_970_001, 1000).AsParallel().Select(static seed => Run(seed, "", 0, hasSymptoms: true)).OfType<string>()];

        TestContext.Current.TestOutputHelper!.WriteLine($"{aborts.Length} of 1000 were rolled back.\n{string.Join('\n', aborts)}");
        Assert.InRange(aborts.Length, 0, 9);
    }

    [Theory]
    [InlineData("errors", 1.0, 100)]
    [InlineData("errors", 0.3, 98)]
    [InlineData("errors everywhere", 1.0, 100)]
    [InlineData("4xx", 1.0, 100)]
    [InlineData("4xx", 0.5, 95)]
    [InlineData("latency", 1.0, 100)]
    [Trait("Category", "CI")]
    public void A_change_that_harms_requests_is_rolled_back(string harm, double share, int leastOf100) =>
        Assert.InRange(Enumerable.Range(0, 100).Count(seed => Run(seed, harm, share) is not null), leastOf100, 100);

    [Theory]
    [InlineData(20, true)]
    [InlineData(1, false)]
    public void A_failing_route_counts_if_it_lasts_even_beside_one_that_always_fails(int seconds, bool counts)
    {
        const string Hook = "/hook/0123456789abcdef0123";
        var routes = new RouteSignals();
        for (int i = 0; i < 32; i++)
        {
            routes.Add("GET", "/broken", 500, default);
            routes.Add("POST", Hook, 200, default);
        }

        var comparison = new RouteComparison(routes.Read());
        List<Symptom> found = [];
        for (int second = 0; second < 30; second++)
        {
            routes.Add("GET", "/broken", 500, default);
            for (int i = 0; i < 6 && second < seconds; i++)
                routes.Add("POST", Hook, 500, default);
            if (second == 15)
                routes.Add("POST", Hook, 200, default);
            found = comparison.FindWorse(routes.Read(), second);
        }

        Assert.Equal(counts ? ["Calls to POST /hook/..."] : [], found.Select(static symptom => symptom.Subject));
    }

    [Fact]
    public void A_rare_route_without_a_good_call_keeps_holding_the_stage()
    {
        var routes = new RouteSignals();
        var comparison = new RouteComparison([]);
        for (int i = 0; i < 5; i++)
            routes.Add("POST", "/checkout", 500, default);

        Assert.All([0, 11, 60], second => Assert.True(Assert.Single(comparison.FindWorse(routes.Read(), second)).IsTentative));
    }

    [Fact]
    public void A_route_that_fails_two_calls_of_three_stays_confirmed()
    {
        var routes = new RouteSignals();
        var comparison = new RouteComparison([]);
        for (int second = 0; second < 60; second++)
        {
            routes.Add("POST", "/checkout", second % 9 < 6 ? 500 : 200, default);
            List<Symptom> found = comparison.FindWorse(routes.Read(), second);
            Assert.True(second < 25 || found is [{ IsTentative: false }], $"after {second} s");
        }
    }

    /// <summary>Seed 0 puts all failures first, and seed 1 last. After the bake, the route has no further call.</summary>
    [Theory]
    [InlineData(500, 60, 1)]
    [InlineData(500, 60, 300)]
    [InlineData(401, 60, 30)]
    [InlineData(500, 180, 30)]
    [Trait("Category", "CI")]
    public void A_route_that_fails_42_of_147_calls_after_0_of_40_fails_the_stage_in_any_order(int status, int bakeSeconds, int otherRoutes) =>
        Assert.All(Enumerable.Range(0, 100), seed =>
        {
            int[] statuses = [.. Enumerable.Range(0, 147).Select(i => (seed == 1 ? i >= 105 : i < 42) ? status : 200)];
            new Random(seed).Shuffle(seed < 2 ? [] : statuses.AsSpan());
            var routes = new RouteSignals();
            for (int i = 0; i < 40; i++)
                routes.Add("POST", "/checkout", 200, default);
            var comparison = new RouteComparison(routes.Read());
            var judge = new StageJudge("orders", [], new Dictionary<string, RolloutReport>(), new() { AllowsUntried = true });

            Assert.StartsWith("Calls to POST /checkout", Assert.Throws<RolloutFailedException>(Bake).Message);

            void Bake()
            {
                for (int second = 1, call = 0; second <= bakeSeconds || judge.Doubt is not null; second++)
                {
                    for (; call < Math.Min(147, 147 * second / bakeSeconds); call++)
                    {
                        routes.Add("POST", "/checkout", statuses[call], default);
                        for (int i = 0; i < 49; i++)
                            routes.Add("GET", $"/{((49 * call) + i) % otherRoutes}", 200, default);
                    }

                    RolloutReport report = new("a") { Id = "r", State = CandidateState.Running, Sample = second };
                    report = report with { Symptoms = comparison.FindWorse(routes.Read(), second) };
                    judge.Observe(TimeSpan.FromSeconds(second), [new("r", [new("orders", "a", [], 1) { Rollout = report }])], [], second >= bakeSeconds);
                }
            }
        });

    [Fact]
    public void A_route_that_broke_just_before_the_change_does_not_count()
    {
        var routes = new RouteSignals();
        for (int i = 0; i < 1_000; i++)
            routes.Add("POST", "/checkout", i < 996 ? 200 : 500, default);
        var comparison = new RouteComparison(routes.Read());

        for (int second = 0; second < 60; second++)
        {
            routes.Add("POST", "/checkout", 500, default);
            Assert.Empty(comparison.FindWorse(routes.Read(), second));
        }
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"checks":null,"errors":[null,"","too long for a hash"],"logSeconds":-1,"routes":null}""")]
    [InlineData("""{"checks":{"00000000":7},"routes":{"00000000":null,"00000001":[],"00000002":[1,2,0,0,0],"00000003":[0,0,0,0,0]}}""")]
    [InlineData("""{"routes":{"00000000":[9223372036854775807,0,0,0,0],"00000001":[5,-1,0,0,0]}}""")]
    public void Malformed_parts_of_a_baseline_are_dropped(string json)
    {
        var baseline = (HostBaseline)JsonSerializer.Deserialize(json, typeof(HostBaseline), StoredJson.Stored)!;

        Assert.True(HostBaseline.Merge([baseline, baseline]) is { Checks.Count: 0, Errors: [], LogSeconds: 0, Routes.Count: 0 });
    }

    [Fact]
    public void A_batch_that_fails_at_once_fails_the_stage()
    {
        var judge = new SignalJudge();

        Assert.Null(judge.Add(new CallCounts(500, 500), default, new CallCounts(500, 0)));
        Assert.NotNull(judge.Conclude(new CallCounts(500, 0)));
    }

    [Fact]
    public void Only_requests_that_do_not_end_in_time_are_slow()
    {
        var clock = new FakeTimeProvider();
        CallCounts sum = default;
        var requests = new SlowRequests(callCounts => sum += callCounts, clock);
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
        Assert.Equal(new CallCounts(90, 10), sum);
    }

    [Fact]
    public void Replicas_with_one_name_are_separate_instances() => Assert.Equal(2, FleetInstance.Of(
        [.. "aab".Select(static (process, i) => new EtcdInstanceReport("orders", "same", ["c/"], 1) { Rollout = new($"{i}") { Process = $"{process}" } })], "r", ["c/k"]).Length);

    private static string? Run(int seed, string harm, double share, bool hasSymptoms = false)
    {
        var random = new Random(seed);
        var options = new EtcdRolloutOptions();
        double traffic = 0.5 * Math.Pow(400, random.NextDouble());
        double[] usual = random.GetItems([0, 0.001, 0.01, 0.05, 0.1], 3);
        Instance[] all = [.. Enumerable.Range(0, random.Next(2, 13)).Select(i => new Instance($"{i}", usual[0] * (0.5 + random.NextDouble())))];
        Array.ForEach(hasSymptoms ? all : [], i => i.Symptoms = new(new Random(seed + i.Rate.GetHashCode() + Array.IndexOf(all, i))));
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
                instance.Add(SignalNames.Http, new CallCounts(total + strays, failed));
                int refused = Some(total - failed, Math.Max(usual[1], Harm("4xx")));
                instance.Add(SignalNames.Refused, new CallCounts(0, strays + refused));
                bool isSlow = sharedSpike + instance.Spike + Harm("latency") > 0;
                int slow = isSlow ? total : Some(total, 3 * usual[2]);
                instance.Symptoms?.Second(total, failed, refused, isSlow ? 1 : 0.2 * usual[2], isOutage: outage > 0, instance.IsCanary);
                foreach (string name in SignalNames.SlowerThan.Select(static limit => limit.Name))
                {
                    instance.Add(name, new CallCounts(0, slow));
                    slow = isSlow ? slow : Some(slow, 0.4);
                }

                instance.Sample(isUnhealthy: outage > 0 || random.Next(100) == 0);
            }
        }
    }

    /// <summary>An instance's routes and log.</summary>
    private sealed class SymptomSource(Random random)
    {
        private static readonly string[] Routes = [.. Enumerable.Range(0, 31).Select(static i => $"/{i}")];

        private readonly FakeTimeProvider _clock = new();
        private readonly RouteSignals _routes = new();
        private RouteComparison? _past;
        private long _since;

        public Symptom[]? Found { get; private set; }

        public SuspectRoute[]? Suspects => _past?.FindSuspects().Take(8).ToArray();

        private LoggedErrors Errors => field ??= new(_clock);

        public void Second(int total, int failed, int refused, double slowShare, bool isOutage, bool isCanary)
        {
            if (isCanary && _past is null)
                (_past, _since) = (new(_routes.Read()), Errors.Now);
            for (int i = 0; i < total; i++)
            {
                int status = random.Next(total) is var call && call < failed ? 500 : call < failed + refused ? 404 : 200;
                _routes.Add("GET", Routes[(int)Math.Pow(Routes.Length, random.NextDouble())], status, TimeSpan.FromSeconds(random.NextDouble() < slowShare ? 4 : 0));
            }

            // Kinds that occur about every 20 s to 5 min, and one for outages.
            for (int kind = 0; kind < 6; kind++)
            {
                if (kind == 5 ? isOutage : random.Next(20 << kind) == 0)
                    Errors.CreateLogger("Shop").Log(LogLevel.Error, kind, "", null, static (text, _) => text);
            }

            _clock.Advance(TimeSpan.FromSeconds(1));
            Found = _past is null ? null : [.. Errors.FindNewSince(_since), .. _past.FindWorse(_routes.Read(), Errors.Now)];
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

        public SymptomSource? Symptoms { get; set; }

        public void Add(string signal, CallCounts callCounts)
        {
            SignalReport sum = _calls.GetValueOrDefault(signal);
            _calls[signal] = IsCanary ? sum with { Candidate = sum.Candidate + callCounts } : sum with { Current = sum.Current + callCounts };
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
                Symptoms = Symptoms?.Found,
                SuspectRoutes = Symptoms?.Suspects,
            },
        }]);
    }
}
