namespace Etcd.Server.Primitives;

/// <summary>A raft term, which is the number of an election. Each has at most one leader (raft thesis 3.4).</summary>
/// <param name="Value">The number, as sent and stored.</param>
internal readonly record struct Term(ulong Value) : IComparable<Term>
{
    // More elections than any history has, so that no client has seen a term of the next epoch.
    private const ulong EpochLength = 1_000_000;

    /// <summary>Before the first term; no entry, message or vote has it.</summary>
    public static Term Zero => default;

    /// <inheritdoc/>
    public int CompareTo(Term other) => Value.CompareTo(other.Value);

    /// <summary>The term <paramref name="count"/> later.</summary>
    public static Term operator +(Term from, ulong count) => new(from.Value + count);

    public Term Next => new(Value + 1);

    /// <summary>
    /// The term's epoch. A recovery or a forced start begins a new epoch, which ranks the history that the operator chose above the
    /// abandoned ones.
    /// </summary>
    public ulong Epoch => Value / EpochLength;

    public Term EpochsLater(int count) => new((Epoch + (ulong)count) * EpochLength);

    public static bool operator <(Term left, Term right) => left.Value < right.Value;

    public static bool operator >(Term left, Term right) => left.Value > right.Value;

    public static bool operator <=(Term left, Term right) => left.Value <= right.Value;

    public static bool operator >=(Term left, Term right) => left.Value >= right.Value;

    /// <inheritdoc/>
    public override string ToString() => Value.ToString(System.Globalization.CultureInfo.InvariantCulture);
}
