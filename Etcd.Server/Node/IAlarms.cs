using Etcd.Server.Alarms;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;

namespace Etcd.Server.Node;

/// <summary>Alarms and the space quota. Thread-safe.</summary>
internal interface IAlarms
{
    /// <summary>The alarms of all members, as of the last applied entry.</summary>
    IReadOnlyList<RaisedAlarm> Raised { get; }

    /// <summary>The quota of this member's store; negative if there is no limit.</summary>
    long QuotaBytes { get; }

    bool HasRoomForLease { get; }

    bool HasRoomFor(in PutRequestView put);

    /// <summary>Whether a transaction fits the quota; one without puts always does.</summary>
    bool HasRoomFor(TxnRequestTree txn, int requestBytes);

    /// <summary>Whether so many further bytes fit.</summary>
    bool HasRoomFor(long bytes);

    /// <summary>Raises the alarm, then refuses a request that does not fit.</summary>
    /// <returns>Always fails with NoSpace.</returns>
    Task<ApplyOutcome> RefuseAsync();
}
