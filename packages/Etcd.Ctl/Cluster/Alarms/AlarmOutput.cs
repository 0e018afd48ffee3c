using Etcd.CommandLine.Output;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Alarms;

/// <summary>Alarms, in each format.</summary>
internal static class AlarmOutput
{
    public static CommandOutput Answer(AlarmResponse response, OutputOptions style) => new()
    {
        Simple = o =>
        {
            foreach (AlarmMember alarm in response.Alarms)
                o.WriteLine(TextOf(alarm));
        },
        Fields = o => Fields(o, response, style.IsHex),
        Json = HeaderOutput.JsonWith(response.Header, json => json.List("alarms", response.Alarms, (_, alarm) =>
        {
            json.Number("memberID", alarm.MemberID);
            json.Number("alarm", (long)alarm.Alarm);
        })),
        Protobuf = o => HeaderOutput.Protobuf(o, response),
    };

    // Like Go's text format for a message, which omits zero fields.
    private static string TextOf(AlarmMember alarm)
    {
        string member = alarm.MemberID == 0 ? "" : $"memberID:{GoText.Number(alarm.MemberID)}";
        string type = alarm.Alarm == AlarmType.None ? "" : $"alarm:{NameOf(alarm.Alarm)}";
        return string.Join(' ', new[] { member, type }.Where(part => part.Length > 0));
    }

    private static void Fields(ByteOutput output, AlarmResponse response, bool isHex)
    {
        HeaderOutput.Fields(output, response.Header, isHex);
        foreach (AlarmMember alarm in response.Alarms)
        {
            output.WriteLine($"\"MemberID\" : {HeaderOutput.Id(alarm.MemberID, isHex)}");
            output.WriteLine($"\"AlarmType\" : {NameOf(alarm.Alarm)}");
            output.WriteLine();
        }
    }

    private static string NameOf(AlarmType alarm) => alarm switch
    {
        AlarmType.None => "NONE",
        AlarmType.Nospace => "NOSPACE",
        AlarmType.Corrupt => "CORRUPT",
        _ => GoText.Number((long)alarm),
    };
}
