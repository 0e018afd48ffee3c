using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Action = Etcd.Protocol.Etcdserverpb.AlarmRequest.Types.AlarmAction;

namespace Etcd.Server.Alarms;

/// <summary>Payloads of the alarm commands that a member proposes itself.</summary>
internal static class AlarmCommands
{
    /// <summary>An AlarmRequest that raises an alarm.</summary>
    public static byte[] Raise(RaisedAlarm alarm) => Request(Action.Activate, alarm);

    /// <summary>An AlarmRequest that disarms an alarm.</summary>
    public static byte[] Disarm(RaisedAlarm alarm) => Request(Action.Deactivate, alarm);

    /// <summary>An AlarmRequest that only lists the alarms.</summary>
    public static byte[] List() => Request(Action.Get, default);

    private static byte[] Request(Action action, RaisedAlarm alarm) =>
        new AlarmRequest { Action = action, MemberID = alarm.Member.Value, Alarm = (AlarmType)alarm.Kind }.ToByteArray();
}
