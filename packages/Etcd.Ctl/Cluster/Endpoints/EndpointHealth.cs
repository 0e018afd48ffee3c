using System.Diagnostics;
using Etcd.Client;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Ctl.Cluster.Endpoints;

/// <summary>Whether a member answers a linearizable read and has no alarm.</summary>
/// <param name="Endpoint">The member.</param>
/// <param name="Took">How long the read took.</param>
/// <param name="Error">What is wrong; empty if nothing is.</param>
internal sealed record EndpointHealth(string Endpoint, string Took, string Error)
{
    private static readonly ByteString ProbedKey = ByteString.CopyFromUtf8("health");

    public bool IsHealthy => Error.Length == 0;

    /// <summary>Asks a member.</summary>
    public static async Task<EndpointHealth> ReadAsync(ServerConnection server, string endpoint, CancellationToken cancellation)
    {
        CallInvoker member = server.At(endpoint);
        long started = Stopwatch.GetTimestamp();
        string error = "";
        try
        {
            await new KV.KVClient(member).RangeAsync(new RangeRequest { Key = ProbedKey }, cancellationToken: cancellation);
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            // A denial still shows that the linearizable read reached the leader.
        }
        catch (EtcdException e)
        {
            error = ErrorMessages.TextOf(e);
        }

        string took = GoText.Duration(Stopwatch.GetElapsedTime(started));
        return new EndpointHealth(endpoint, took, error.Length > 0 ? error : await ReadAlarmsAsync(member, cancellation));
    }

    private static async Task<string> ReadAlarmsAsync(CallInvoker member, CancellationToken cancellation)
    {
        try
        {
            var request = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Get };
            AlarmResponse response = await new Maintenance.MaintenanceClient(member).AlarmAsync(request, cancellationToken: cancellation);
            return response.Alarms.Count == 0 ? "" : "Active Alarm(s): " + string.Concat(response.Alarms.Select(a => NameOf(a.Alarm) + " "));
        }
        catch (EtcdException)
        {
            return "Unable to fetch the alarm list";
        }
    }

    private static string NameOf(AlarmType alarm) => alarm switch
    {
        AlarmType.Nospace => "NOSPACE",
        AlarmType.Corrupt => "CORRUPT",
        _ => "UNKNOWN",
    };
}
