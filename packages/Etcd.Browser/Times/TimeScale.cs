namespace Etcd.Browser.Times;

/// <summary>
/// The time slider's scale, with the present at its end. Users want recent revisions more often and more precisely than old ones, so
/// the scale of a long history is logarithmic.
/// </summary>
/// <param name="units">The length of the history, in the smallest units that a user would distinguish near the present.</param>
internal readonly struct TimeScale(double units)
{
    public const int Steps = 1000;

    // How many times finer the end is than the beginning.
    private readonly double _bend = Math.Clamp(units / 100, 1.01, 10_000);

    /// <summary>How far back a position is, as a part of the whole.</summary>
    public double BackOf(int position) => (Math.Pow(_bend, 1 - ((double)position / Steps)) - 1) / (_bend - 1);

    /// <summary>The position for a part of the whole.</summary>
    public int PositionOf(double back) => (int)Math.Round(Steps * (1 - (Math.Log((Math.Clamp(back, 0, 1) * (_bend - 1)) + 1) / Math.Log(_bend))));
}
