using Etcd.Client;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Usagepb;
using Grpc.Core;

namespace Etcd.Ctl.Diagnosis.Survey;

/// <summary>
/// The load of a user or an address, summed over members. Rates are per second, averaged over about the last ten seconds.
/// </summary>
internal sealed record CallerLoad(
    string Name, bool IsUser, double Calls, double WrittenBytes, double Delayed, double Refused, double Reported, long Watches, long Leases, long Connections);

/// <summary>The callers of some members.</summary>
/// <param name="Callers">The heaviest first.</param>
/// <param name="Members">How many members have responded.</param>
/// <param name="IsSaturated">Whether one of them holds back heavy callers.</param>
/// <param name="IsReserveInUse">Whether one of them admits only small leased writes.</param>
/// <param name="Failure">Why a member is missing; null if none is, or if it only lacks the service.</param>
internal sealed record CallerSurvey(IReadOnlyList<CallerLoad> Callers, int Members, bool IsSaturated, bool IsReserveInUse, string? Failure)
{
    // A call costs a member about as much as this many bytes. Holding a resource for a while costs a hundredth of that.
    private const int CallBytes = 4096;

    /// <summary>Asks each member through its own invoker. A member that is given twice counts once.</summary>
    public static async Task<CallerSurvey> ReadAsync(IEnumerable<CallInvoker> members, TimeSpan timeout, CancellationToken cancellation)
    {
        (CallersResponse? Response, string? Failure)[] asked = await Task.WhenAll(members.Select(member => AskAsync(member, timeout, cancellation)));
        CallersResponse[] responses = [.. asked.Select(static one => one.Response).OfType<CallersResponse>().DistinctBy(static r => r.Header.MemberId)];
        IEnumerable<CallerLoad> callers =
            from caller in responses.SelectMany(static response => response.Callers)
            group caller by (caller.Name, caller.IsUser) into same
            select new CallerLoad(
                same.Key.Name, same.Key.IsUser, Rate(same, static c => c.Calls), Rate(same, static c => c.WrittenBytes), Rate(same, static c => c.Delayed),
                Rate(same, static c => c.Refused), Rate(same, static c => c.Reported),
                same.Sum(static c => c.Watches), same.Sum(static c => c.Leases), same.Sum(static c => c.Connections));
        return new CallerSurvey(
            [.. callers.OrderByDescending(WeightOf).ThenBy(static c => c.Name, StringComparer.Ordinal)],
            responses.Length,
            responses.Any(static r => r.Saturated),
            responses.Any(static r => r.ReserveInUse),
            asked.Select(static one => one.Failure).FirstOrDefault(static failure => failure is not null));
    }

    private static double WeightOf(CallerLoad c) => c.WrittenBytes + (CallBytes * (c.Calls + ((c.Watches + c.Leases + c.Connections) / 100.0)));

    private static double Rate(IEnumerable<CallerStatus> callers, Func<CallerStatus, Count?> count) => callers.Sum(c => count(c)?.PerMinute ?? 0) / 60.0;

    private static async Task<(CallersResponse?, string?)> AskAsync(CallInvoker member, TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            DateTime? deadline = timeout > TimeSpan.Zero ? DateTime.UtcNow + timeout : null;
            return (await new Usage.UsageClient(member).CallersAsync(new CallersRequest(), deadline: deadline, cancellationToken: cancellation), null);
        }
        catch (EtcdException e)
        {
            return (null, e.Code == StatusCode.Unimplemented ? null : e.ErrorId == EtcdErrorId.PermissionDenied ? "that needs the role root" : e.Message);
        }
        catch (ArgumentException e)
        {
            // An advertised URL that no client can use.
            return (null, e.Message);
        }
    }
}
