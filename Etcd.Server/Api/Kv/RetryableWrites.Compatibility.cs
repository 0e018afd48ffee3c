using Etcd.Protocol.Errors;
using Etcd.Server.Api.Provisioning;
using Etcd.Server.Commands;
using Grpc.Core;

namespace Etcd.Server.Api.Kv;

/// <content>Supports SDKs up to release 0.2.0, which retry a write only three times, without a delay.</content>
internal sealed partial class RetryableWrites
{
    private const int BurstChecksMax = 12;

    private static readonly TimeSpan BurstGap = TimeSpan.FromMilliseconds(250);

    private bool MayHaveMetProvisioning(ApplyOutcome outcome) =>
        outcome.Error == EtcdErrors.AuthOldRevision && api.Auth.Current.Roles.ContainsKey(ManagedUserRecord.Role);

    /// <summary>
    /// Managed users are provisioned in a burst of entries, and each entry fails the writes in flight. So the error is delayed until the burst
    /// ends, as long as the call has time left for a retry.
    /// </summary>
    private async Task WaitForProvisioningAsync(ServerCallContext call)
    {
        ulong seen = 0;
        for (int i = 0; i < BurstChecksMax && seen != api.Auth.Current.Revision && call.Deadline - DateTime.UtcNow > 4 * BurstGap; i++)
        {
            seen = api.Auth.Current.Revision;
            await Task.Delay(BurstGap, api.Clock, call.CancellationToken);
        }
    }
}
