using System.Globalization;
using Etcd.Bench.Load;

namespace Etcd.Bench.Compare;

/// <summary>A row of the comparison: a workload with a number of clients, or at a fixed offered load.</summary>
internal sealed record Cell(WorkloadKind Workload, int Clients, bool FixedLoad)
{
    public const int SmallLoadRounds = 3;

    // An open loop needs enough clients that a slow answer does not delay the next call.
    private const int FixedLoadClients = 1000;

    public static Cell Fixed(WorkloadKind workload, double? givenRate = null) => new(workload, FixedLoadClients, true) { GivenRate = givenRate };

    /// <summary>The calls per second of a fixed load; null for half of etcd's maximum.</summary>
    public double? GivenRate { get; private init; }

    /// <summary>
    /// Into how many turns the measured time of a side is divided. A lone client mostly costs wake-ups, whose price on a shared machine changes within seconds,
    /// so its turns take about a second. Other loads run in one piece: a server that falls behind must not catch up while others are measured.
    /// </summary>
    public int Turns(TimeSpan duration) => Clients == 1 ? Math.Max(1, (int)duration.TotalSeconds) : 1;

    /// <summary>How often each side is measured in a pass. The cost of small loads varies most from one measurement to the next.</summary>
    public int Rounds => FixedLoad || (Workload == WorkloadKind.Put && Clients == 1) ? SmallLoadRounds : 1;

    public string Name
    {
        get
        {
            string workload = Workload switch
            {
                WorkloadKind.Put => "put",
                WorkloadKind.Range => "linearizable range",
                WorkloadKind.TxnPut => $"txn-put, {Load.Workload.TxnPuts} puts each",
                WorkloadKind.TxnMixed => $"txn-mixed, {Load.Workload.PageKeys} keys read or one put",
                WorkloadKind.LeaseKeepalive => "lease-keepalive",
                WorkloadKind.Stm => "stm, one key read and written",
                WorkloadKind.SdkPut => "put as the SDK sends it",
                _ => throw new InvalidOperationException($"{Workload} has no name"),
            };
            if (GivenRate is double rate)
                return string.Create(CultureInfo.InvariantCulture, $"{workload}, {rate} a second");
            if (FixedLoad)
                return $"{workload}, half of etcd's maximum";
            return string.Create(CultureInfo.InvariantCulture, $"{workload}, {Clients} client{(Clients == 1 ? "" : "s")}");
        }
    }
}
