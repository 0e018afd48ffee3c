using Etcd.Configuration;

namespace Etcd.Browser.Settings.Rollouts;

/// <summary>Whether and how a change is rolled out gradually, as typed into the dialog.</summary>
public sealed class RolloutChoice
{
    private static readonly EtcdRolloutOptions Defaults = new();
    private static readonly TimeSpan BakeMax = TimeSpan.FromDays(7);

    /// <summary>The built-in names of <see cref="EtcdRolloutOptions.ExpectedEffects"/>.</summary>
    public static IReadOnlyList<(string Name, string Label)> Effects { get; } =
    [
        ("4xx", "More 4xx responses"), ("3xx", "More redirects"), ("errors", "More errors"), ("latency", "Higher latency"),
        ("traffic", "Less traffic"), ("outgoing", "Failing outgoing calls"), ("connections", "Failing connections"),
        ("work", "Failing workers"),
    ];

    public bool IsGradual { get; set; }

    public string Stages { get; set; } = string.Join(',', Defaults.Stages);

    public double? BakeSeconds { get; set; } = Defaults.Bake.TotalSeconds;

    public Dictionary<string, bool> IsExpected { get; } = Effects.ToDictionary(static effect => effect.Name, static _ => false);

    /// <summary>Names of the application's own signals, separated by commas.</summary>
    public string ExpectedSignals { get; set; } = "";

    public int CallsMin { get; set; } = Defaults.CallsMin;

    public bool AllowsUntried { get; set; }

    /// <exception cref="EtcdConfigurationException">The input is invalid.</exception>
    public EtcdRolloutOptions ToOptions()
    {
        if (!(BakeSeconds >= 0 && BakeSeconds <= BakeMax.TotalSeconds))
            throw new EtcdConfigurationException($"The bake time must be from 0 to {BakeMax.TotalSeconds} seconds.");
        if (CallsMin < 0)
            throw new EtcdConfigurationException("The minimum of calls must not be negative.");

        string[] own = ExpectedSignals.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        try
        {
            return new()
            {
                Stages = EtcdRolloutStage.ParseList(Stages),
                Bake = TimeSpan.FromSeconds(BakeSeconds.Value),
                ExpectedEffects = [.. IsExpected.Keys.Where(name => IsExpected[name]), .. own],
                CallsMin = CallsMin,
                AllowsUntried = AllowsUntried,
            };
        }
        catch (FormatException e)
        {
            throw new EtcdConfigurationException(e.Message, e);
        }
    }
}
