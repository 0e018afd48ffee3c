using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// The available data is older than data seen before. After a linearizable read, it means that the store itself has gone back: it was wiped or
/// restored from a backup.
/// </summary>
public sealed class EtcdBehindException : EtcdException
{
    internal EtcdBehindException(long seen, long found, bool isTransient)
        : base(new Failure
        {
            Message = $"The store responded at revision {found}, which is older than revision {seen}, which was seen earlier.",
            Code = isTransient ? StatusCode.Unavailable : StatusCode.DataLoss,
            IsTransient = isTransient,
        })
    {
        SeenRevision = seen;
        Revision = found;
    }

    /// <summary>The highest revision seen before.</summary>
    public long SeenRevision { get; }

    /// <summary>The revision of the last response.</summary>
    public long Revision { get; }
}
