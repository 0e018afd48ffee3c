using System.Globalization;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Historypb;
using Grpc.Core;

namespace Etcd.Client;

internal sealed partial class KvClient
{
    public async ValueTask<long> FindRevisionAsync(EtcdPointInTime at, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        if (at.Revision is { } revision)
            return revision;

        RevisionAtResponse found = await AskForTimeAsync(at.ToRequest(), options, cancellationToken).ConfigureAwait(false);
        if (found.OldestTime == 0)
        {
            throw Unknown(
                "The members do not know yet when revisions were written. Give a revision instead of a time.", StatusCode.FailedPrecondition);
        }
        if (found.Revision == 0)
        {
            throw new EtcdCompactedException(new Failure
            {
                Message = $"Times are known back to {TimeText(found.OldestTime)}, not to {TimeText(found.Time)}.",
                Code = StatusCode.OutOfRange,
                ErrorId = EtcdErrorId.Compacted,
            });
        }

        if (found.LatestRevision > found.Revision)
        {
            throw Unknown(
                $"The newest revision at {TimeText(found.Time)} was one from {found.Revision} to {found.LatestRevision}; "
                    + "members that record no times, such as etcd's, served requests then. Give a revision instead of a time.",
                StatusCode.FailedPrecondition);
        }

        return found.Revision;
    }

    // In a mixed cluster, some members know the times and others do not.
    internal async ValueTask<RevisionAtResponse> AskForTimeAsync(RevisionAtRequest request, EtcdCallOptions? options, CancellationToken cancellation)
    {
        try
        {
            return await _callExecutor.CallAsync(RpcMethods.RevisionAt, request, options, cancellation).ConfigureAwait(false);
        }
        catch (EtcdException e) when (e.Code == StatusCode.Unimplemented)
        {
            foreach (Endpoint endpoint in connection.Pool.All)
            {
                try
                {
                    return await _callExecutor.CallAtAsync(
                        endpoint.Address.Text, RpcMethods.RevisionAt, request, options, cancellation).ConfigureAwait(false);
                }
                catch (EtcdException)
                {
                    // Another member may know the time.
                }
            }

            throw Unknown("This server does not know when revisions were written. Give a revision instead of a time.", StatusCode.Unimplemented, e);
        }
    }

    private static EtcdException Unknown(string message, StatusCode code, Exception? cause = null) =>
        new(new Failure { Message = message, Code = code, Cause = cause });

    private static string TimeText(long seconds) => DateTimeOffset.FromUnixTimeSeconds(seconds).ToString("u", CultureInfo.InvariantCulture);
}
