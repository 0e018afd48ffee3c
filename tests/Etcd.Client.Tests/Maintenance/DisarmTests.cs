namespace Etcd.Client.Tests.Maintenance;

/// <summary>Goal: an alarm without a member or a kind disarms all that it matches, although the server takes only exact ones.</summary>
public sealed class DisarmTests(ClientServerFixture member) : IClassFixture<ClientServerFixture>
{
    [Fact]
    public async Task Disarming_without_a_member_or_a_type_matches_any()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await using var client = new EtcdClient($"Endpoints={member.Url};Timeout=00:01:00");
        EtcdAlarm[] alarms = [new(7, EtcdAlarmType.NoSpace), new(8, EtcdAlarmType.NoSpace), new(9, EtcdAlarmType.NoSpace)];
        foreach (EtcdAlarm alarm in alarms)
            await client.Maintenance.RaiseAlarmAsync(alarm, null, token);

        Assert.Empty(await client.Maintenance.DisarmAlarmAsync(new EtcdAlarm(0, EtcdAlarmType.Corrupt), null, token));
        Assert.Equal(alarms[..1], await client.Maintenance.DisarmAlarmAsync(new EtcdAlarm(7, EtcdAlarmType.None), null, token));
        Assert.Equal(alarms[1..], (await client.Maintenance.DisarmAlarmAsync(default, null, token)).OrderBy(alarm => alarm.MemberId));
        Assert.Empty(await client.Maintenance.ListAlarmsAsync(null, token));
    }
}
