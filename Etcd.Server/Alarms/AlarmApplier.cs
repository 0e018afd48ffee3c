using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Action = Etcd.Protocol.Etcdserverpb.AlarmRequest.Types.AlarmAction;

namespace Etcd.Server.Alarms;

/// <summary>
/// Applies the log's alarm commands, as etcd does: raising a raised alarm or clearing one that is not raised is no error, and a
/// command without a known action or alarm does nothing. Apply thread only. A malformed payload throws,
/// because the log is then corrupt.
/// </summary>
internal sealed class AlarmApplier(AlarmStore board, Func<long> currentRevision)
{
    /// <summary>Applies an AlarmRequest; the outcome lists the alarms concerned.</summary>
    public ApplyOutcome Apply(ReadOnlyMemory<byte> payload)
    {
        AlarmRequest request = AlarmRequest.Parser.ParseKnown(payload.Span);
        var answer = new AlarmResponse();
        answer.Alarms.AddRange(Apply(request).Select(AlarmMessages.Of));
        return new ApplyOutcome(currentRevision(), answer.ToByteArray());
    }

    private IEnumerable<RaisedAlarm> Apply(AlarmRequest request)
    {
        var alarm = new RaisedAlarm(new MemberId(request.MemberID), (AlarmKind)request.Alarm);
        switch (request.Action)
        {
            case Action.Get:
                return board.Raised.Where(a => alarm.Kind is AlarmKind.None || a.Kind == alarm.Kind);
            case Action.Activate when alarm.Kind != AlarmKind.None:
                board.Raise(alarm);
                return [alarm];
            case Action.Deactivate when board.Disarm(alarm):
                return [alarm];
            default:
                return [];
        }
    }
}
