namespace Etcd.Server.Admission;

/// <summary>How long the holders of a slot stay, which decides how much of the memory they may take together.</summary>
internal enum SlotKind
{
    /// <summary>Calls that end by themselves.</summary>
    Short,

    /// <summary>
    /// Watches and waiting locks, which stay as long as their clients like. They leave a quarter of the memory to the others.
    /// </summary>
    Lasting,

    /// <summary>
    /// Connections and keep-alives. Refusing one may cost a lease, so they may take half of that quarter, and short calls cannot keep them out.
    /// </summary>
    Essential,
}

/// <summary>
/// Limits the number of reservations of one kind. Each method has its own slots, so that watches or waiting locks cannot keep out the calls
/// that would end them. Guarded by the lock of <see cref="AdmissionControl"/>.
/// </summary>
/// <param name="name">The method, for the log.</param>
/// <param name="max">The limit.</param>
/// <param name="kind">How long the holders stay.</param>
internal sealed class SlotPool(string name, int max, SlotKind kind = SlotKind.Short)
{
    /// <summary>The objects of Kestrel and gRPC for one call, and its small messages.</summary>
    public const int CallBytes = 8 * 1024;

    public string Name { get; } = name;

    public int Max { get; } = max;

    public SlotKind Kind { get; } = kind;

    /// <summary>The memory of a holder before it reserves any.</summary>
    public int BytesEach { get; init; } = CallBytes;

    /// <summary>The reason if there is no slot.</summary>
    public Refusal Refusal { get; init; } = Refusal.Calls;

    /// <summary>Further slots, for callers below their fair share.</summary>
    public int Headroom { get; init; } = max / AdmissionControl.HeadroomDivisor;

    /// <summary>Where a <see cref="Caller"/> counts these slots; assigned at their first use.</summary>
    internal int Index { get; set; } = -1;

    internal int Count { get; set; }

    /// <summary>When it is next worth looking for stalled holders.</summary>
    internal long NextScan;
}
