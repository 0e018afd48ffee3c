using Etcd.Client;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Leases;

/// <summary><c>lease revoke ID</c>: ends a lease, and deletes its keys.</summary>
internal sealed class LeaseRevokeCommand() : ClientCommand("revoke <leaseID>", "Revokes a lease and deletes its keys")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        long lease = LeaseCommands.LeaseOf(call, "lease revoke command needs 1 argument");
        await using var server = ServerConnection.Open(call);
        try
        {
            LeaseRevokeResponse response =
                await server.Leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = lease }, cancellationToken: cancellation);
            server.Print(HeaderOutput.Answer(response, response.Header, server.Style, $"lease {GoText.Hex16(lease)} revoked"));
        }
        catch (EtcdException e)
        {
            throw ErrorMessages.Of(e, wrap: text => $"failed to revoke lease ({text})");
        }
    }
}
