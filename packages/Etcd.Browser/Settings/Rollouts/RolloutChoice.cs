using Etcd.Configuration;

namespace Etcd.Browser.Settings.Rollouts;

/// <summary>Whether and how a change is rolled out gradually, as typed into the dialog.</summary>
public sealed class RolloutChoice
{
    private static readonly EtcdRolloutOptions Defaults = new();
    private static readonly TimeSpan BakeMax = TimeSpan.FromDays(7);

    public bool IsGradual { get; set; }

    public string Stages { get; set; } = string.Join(',', Defaults.Stages);

    public double? BakeSeconds { get; set; } = Defaults.Bake.TotalSeconds;

    /// <exception cref="EtcdConfigurationException">The input is invalid.</exception>
    public EtcdRolloutOptions ToOptions()
    {
        if (!(BakeSeconds >= 0 && BakeSeconds <= BakeMax.TotalSeconds))
            throw new EtcdConfigurationException($"The bake time must be from 0 to {BakeMax.TotalSeconds} seconds.");

        try
        {
            return new() { Stages = EtcdRolloutStage.ParseList(Stages), Bake = TimeSpan.FromSeconds(BakeSeconds.Value) };
        }
        catch (FormatException e)
        {
            throw new EtcdConfigurationException(e.Message, e);
        }
    }
}
