namespace Etcd.Server.Tests.Admission;

/// <summary>
/// Goal: fair shares help a light caller, or stay out. Method: the same seeded load runs through a <see cref="WriteModel"/> with and without them,
/// and only what the clients saw is compared.
/// </summary>
public sealed class FairShareEffectTests
{
    public static MatrixTheoryData<int, int, int> Sweep { get; } = new([1, 10, 30, 100, 300], [256, 10_000, 100_000], [20, 200, 1000]);

    public static TheoryData<int> Seeds { get; } = [.. Enumerable.Range(1, 4)];

    [Theory]
    [MemberData(nameof(Sweep))]
    [Trait("Category", "CI")]
    public void Writers_lose_over_a_quarter_only_if_the_light_callers_latency_halves(int syncMilliseconds, int valueBytes, int writers)
    {
        WriteModel.Seen without = Run(isOneCaller: true, lightIsFirst: false);
        foreach (bool lightIsFirst in new[] { false, true })
        {
            WriteModel.Seen with = Run(isOneCaller: false, lightIsFirst);
            bool halves = with.Median <= without.Median / 2;
            Assert.True(halves || (with.Puts >= 0.75 * without.Puts && with.Refusals == 0), $"light first: {lightIsFirst}; {without}; {with}");
        }

        WriteModel.Seen Run(bool isOneCaller, bool lightIsFirst)
        {
            var model = new WriteModel(seed: syncMilliseconds + valueBytes + writers, syncMilliseconds) { IsOneCaller = isOneCaller };
            Start(model, writers, valueBytes, lightIsFirst);
            return model.Run(20);
        }
    }

    [Theory]
    [InlineData(30, 0.1, 0, 0.96)]
    [InlineData(100, 0.1, 0, 0.96)]
    [InlineData(30, 0.1, 0.01, 0.94)]
    [InlineData(100, 0.1, 0.01, 0.88)]
    [InlineData(100, 1, 0, 0.92)]
    [InlineData(100, 3, 0, 0.92)]
    [Trait("Category", "CI")]
    public void Trials_on_a_slow_disk_cost_the_writers_little_and_refuse_nothing(
        int syncMilliseconds, double lightSeconds, double stallChance, double keptMin)
    {
        (WriteModel.Seen without, WriteModel.Seen with) = Compare(isOneCaller =>
        {
            var model = new WriteModel(seed: 1, syncMilliseconds) { IsOneCaller = isOneCaller, StallChance = stallChance };
            model.StartWriters(200, 10_000);
            model.StartLightCaller(lightSeconds);
            return model.Run(240);
        });

        Assert.True(with.Puts >= keptMin * without.Puts && with.Refusals == 0, $"{without}; {with}");
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "CI")]
    public void A_flood_through_one_member_or_all_stays_held_back(int seed)
    {
        (WriteModel.Seen without, WriteModel.Seen with) = Compare(isOneCaller =>
        {
            var model = new WriteModel(seed, syncMilliseconds: 1, members: seed == 1 ? 1 : 3) { IsOneCaller = isOneCaller, StallChance = 0.001 };
            Start(model, 3000, 10_000, lightIsFirst: true);
            model.Run(12);
            return model.Run(100);
        });

        Assert.True(with.Median <= without.Median / 20 && with.Percentile(0.99) <= without.Percentile(0.99) / 10, $"{without}; {with}");
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "CI")]
    public void A_caller_that_arrives_during_a_flood_has_only_a_few_slow_calls(int seed)
    {
        var model = new WriteModel(seed, syncMilliseconds: 1);
        model.StartWriters(1000, 10_000);
        model.Run(3);
        model.StartLightCaller(intervalSeconds: 0.005, isSequential: true);

        Assert.InRange(model.Run(10).Latencies.Count(static seconds => seconds > 0.1), 1, 3);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "CI")]
    public void Writers_are_released_within_seconds_when_the_disk_becomes_the_cause(int seed)
    {
        var model = new WriteModel(seed, syncMilliseconds: 1);
        Start(model, 200, 10_000, lightIsFirst: true);
        Assert.True(model.Run(10).WasSaturated);

        model.SyncMilliseconds = 100;
        Assert.Equal(0, model.Run(8).Refusals);
        Assert.False(model.Run(120).WasSaturated);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "CI")]
    public void A_failed_trial_is_repeated_when_the_flood_becomes_the_cause(int seed)
    {
        var model = new WriteModel(seed, syncMilliseconds: 100, members: seed % 2 == 0 ? 3 : 1);
        Start(model, 300, 10_000, lightIsFirst: false);
        Assert.False(model.Run(10).WasSaturated);

        model.SyncMilliseconds = 1;
        model.Run(100);
        Assert.InRange(model.Run(10).Median, 0, 0.025);
    }

    [Fact]
    public void A_flood_is_held_back_at_once_after_a_failed_trial_with_fewer_writers()
    {
        var model = new WriteModel(seed: 1, syncMilliseconds: 30);
        Start(model, 200, 10_000, lightIsFirst: false);
        WriteModel.Seen before = model.Run(10);
        Assert.False(before.WasSaturated);

        model.StartWriters(5000, 10_000);
        model.Run(8);
        Assert.InRange(model.Run(10).Median, 0, 2 * before.Median);
    }

    [Fact]
    public void The_member_is_no_longer_saturated_soon_after_the_flood()
    {
        var model = new WriteModel(seed: 1, syncMilliseconds: 1);
        Start(model, 1000, 10_000, lightIsFirst: true);
        Assert.True(model.Run(10).WasSaturated);

        model.WritersMax = 2;
        model.Run(7);
        Assert.False(model.Run(100).WasSaturated);
    }

    [Theory]
    [InlineData(1.2)]
    [InlineData(10)]
    public void A_flood_that_has_ended_does_not_shield_the_next_one(double seconds)
    {
        var model = new WriteModel(seed: 1, syncMilliseconds: 1);
        Start(model, 40, 1_500_000, lightIsFirst: true);
        model.Run(seconds);
        model.WritersMax = 0;
        model.Run(10);

        model.WritersMax = int.MaxValue;
        model.StartWriters(120, 256);
        Assert.True(model.Run(5).WasSaturated);
    }

    private static (WriteModel.Seen Without, WriteModel.Seen With) Compare(Func<bool, WriteModel.Seen> run) => (run(true), run(false));

    // Only a member that was idle knows its usual latency.
    private static void Start(WriteModel model, int writers, int valueBytes, bool lightIsFirst)
    {
        if (lightIsFirst)
        {
            model.StartLightCaller();
            model.Run(20);
            model.StartWriters(writers, valueBytes);
        }
        else
        {
            model.StartWriters(writers, valueBytes);
            model.Run(5);
            model.StartLightCaller();
        }
    }
}
