namespace Etcd.Bench.Light;

/// <summary>What one side costs while little is asked of it.</summary>
/// <param name="Side">Its name.</param>
/// <param name="StartMilliseconds">From the start of a member with an empty folder to its first healthy answer.</param>
/// <param name="StartCpuMilliseconds">The processor time of that.</param>
/// <param name="Memory">The memory of a single member.</param>
/// <param name="ClusterBytes">The total RSS of three members after a burst of puts.</param>
/// <param name="CpuPercents">The processor time of three members, in percent of one core, by the puts per second that clients make.</param>
internal sealed record LightFigures(
    string Side,
    double StartMilliseconds,
    double StartCpuMilliseconds,
    MemberMemory Memory,
    double ClusterBytes,
    IReadOnlyDictionary<int, double> CpuPercents);

/// <summary>The resident set of a member, in bytes.</summary>
/// <param name="Empty">Some seconds after its start.</param>
/// <param name="EmptyFiles">The part of that which is mapped from files, mostly the program.</param>
/// <param name="Loaded">Right after a load.</param>
/// <param name="Rested">When it has been idle for a while after that.</param>
internal sealed record MemberMemory(long Empty, long EmptyFiles, long Loaded, long Rested);
