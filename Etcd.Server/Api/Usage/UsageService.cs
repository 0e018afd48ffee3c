using Etcd.Protocol.Usagepb;
using Etcd.Server.Admission;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Api.Maintenance;
using Etcd.Server.Auth.Issuers;
using Etcd.Server.Primitives;
using Grpc.Core;

namespace Etcd.Server.Api.Usage;

/// <summary>usagepb.Usage: this member's heaviest callers, managed users and protection, and a token's users. Not part of etcd's protocol.</summary>
internal sealed class UsageService(ApiContext api, SignIns signIns) : Protocol.Usagepb.Usage.UsageBase
{
    private const int CallersPerMeasure = 20;

    private static readonly Func<CallerUsage, double>[] Measures =
    [
        static c => c.WrittenBytes.PerSecond, static c => c.Calls.PerSecond, static c => c.Refusals.PerSecond, static c => c.Reports.PerSecond,
        static c => c.Waits.PerSecond, static c => c.Watches, static c => c.Leases, static c => c.Connections, static c => c.WrittenBytes.Total,
    ];

    /// <summary>Needs no leader, so that it answers while the member is overloaded.</summary>
    public override async Task<CallersResponse> Callers(CallersRequest request, ServerCallContext context)
    {
        await api.Auth.RequireAdminAsync(context);
        List<CallerUsage> all = api.Admission.Usage();
        IEnumerable<CallerUsage> heaviest = Measures.SelectMany(measure => all.Where(c => measure(c) > 0).OrderByDescending(measure).Take(CallersPerMeasure));
        return new CallersResponse
        {
            Header = ResponseHeader.Message(api.Status, api.Status.Revision),
            Saturated = api.Admission.IsSaturated,
            ReserveInUse = api.Reserve.IsInUse,
            Callers = { heaviest.Distinct().Select(MessageOf) },
        };
    }

    /// <inheritdoc/>
    public override async Task<ManagedUsersResponse> ManagedUsers(ManagedUsersRequest request, ServerCallContext context)
    {
        await api.Auth.RequireAdminAsync(context);
        // It may have to run bcrypt.
        return await FullScanLimiter.RunAsync(() => LongRunningWork.RunAsync(Compare, context.CancellationToken), context.CancellationToken);

        ManagedUsersResponse Compare() => new()
        {
            Header = ResponseHeader.Message(api.Status, api.Status.Revision),
            Declared = api.ManagedUsers is not null,
            Superseded = api.ManagedUsers?.IsSuperseded ?? false,
            Differences = { api.ManagedUsers?.Differences() ?? [] },
            Overlaps = { signIns.Overlaps() },
            IssuerProblems = { api.Auth.Issuers?.Problems(api.Auth.Current) ?? [] },
            IssuerRulesHash = (api.Auth.Issuers?.List ?? IssuerList.None).HashOfRules(),
        };
    }

    /// <inheritdoc/>
    public override async Task<SecurityResponse> Security(SecurityRequest request, ServerCallContext context)
    {
        await api.Auth.RequireAdminAsync(context);
        return new SecurityResponse
        {
            Header = ResponseHeader.Message(api.Status, api.Status.Revision),
            AllowsPlaintext = api.Options.AllowsPlaintext,
            PeerPortOpen = api.Options.IsPeerPortOpen,
            HasAuditLog = api.Audit is not null,
            PlaintextClients = { Clients(static use => use.IsPlaintext) },
            RootClients = { Clients(static use => use.UsesRoot) },
        };

        IEnumerable<ExposedClient> Clients(Func<Exposure, bool> matches) => api.Admission.Exposed.List(matches).Select(static c =>
            new ExposedClient { Address = c.Use.Address, User = c.Use.User, Open = c.Open, Closed = c.Closed, LastClosed = c.LastClosed.ToUnixTimeSeconds() });
    }

    /// <inheritdoc/>
    public override async Task<TokenUsersResponse> TokenUsers(TokenUsersRequest request, ServerCallContext context) => new()
    {
        Users = { await api.Auth.UsersOfTokenAsync(context) },
        Header = ResponseHeader.Message(api.Status, api.Status.Revision),
    };

    private static CallerStatus MessageOf(CallerUsage caller) => new()
    {
        Name = caller.Name,
        IsUser = caller.IsUser,
        Calls = MessageOf(caller.Calls),
        WrittenBytes = MessageOf(caller.WrittenBytes),
        Delayed = MessageOf(caller.Waits),
        Refused = MessageOf(caller.Refusals),
        Reported = MessageOf(caller.Reports),
        Watches = caller.Watches,
        Leases = caller.Leases,
        Connections = caller.Connections,
    };

    private static Count MessageOf((long Total, double PerSecond) count) => new() { Total = count.Total, PerMinute = (long)(60 * count.PerSecond) };
}
