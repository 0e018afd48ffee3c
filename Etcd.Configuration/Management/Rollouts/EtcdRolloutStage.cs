using System.Globalization;

namespace Etcd.Configuration;

/// <summary>How many instances of each affected service run the candidate in a stage, including those of earlier stages.</summary>
public sealed record EtcdRolloutStage
{
    private readonly int _number;
    private readonly bool _isPercent;

    private EtcdRolloutStage(int number, bool isPercent) => (_number, _isPercent) = (number, isPercent);

    /// <summary>A fixed number of instances, at least one.</summary>
    public static EtcdRolloutStage Count(int instances)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(instances, 1);
        return new(instances, isPercent: false);
    }

    /// <summary>From 1 to 100 percent of the instances, rounded up.</summary>
    public static EtcdRolloutStage Percent(int percent)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(percent, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(percent, 100);
        return new(percent, isPercent: true);
    }

    /// <summary>Reads a list such as <c>1,25%,100%</c>.</summary>
    /// <exception cref="FormatException">A stage is malformed, or no larger than an earlier one of its kind.</exception>
    public static IReadOnlyList<EtcdRolloutStage> ParseList(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        List<EtcdRolloutStage> stages = [];
        foreach (string part in text.Split(',', StringSplitOptions.TrimEntries))
        {
            bool isPercent = part.EndsWith('%');
            if (!int.TryParse(isPercent ? part[..^1].TrimEnd() : part, NumberStyles.None, CultureInfo.InvariantCulture, out int number) || number < 1 || (isPercent && number > 100))
                throw new FormatException($"The stage '{part}' is neither a number of instances nor a percentage from 1% to 100%. Example: 1,25%,100%");
            if (stages.Find(earlier => earlier == Percent(100) || (earlier._isPercent == isPercent && earlier._number >= number)) is { } larger)
                throw new FormatException($"The stage '{part}' is not larger than '{larger}'. Each stage includes the earlier ones. Example: 1,25%,100%");
            stages.Add(new(number, isPercent));
        }

        return stages;
    }

    /// <summary>The size of this stage for a service with so many instances.</summary>
    public int SizeFor(int instances) => Math.Min(instances, _isPercent ? (int)((((long)instances * _number) + 99) / 100) : _number);

    /// <summary>Returns <c>1</c> or <c>25%</c>.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{_number}{(_isPercent ? "%" : "")}");
}
