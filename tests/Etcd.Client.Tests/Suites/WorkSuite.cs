using System.Diagnostics.Metrics;
using Etcd.Client.Hosting;

namespace Etcd.Client.Tests.Suites;

/// <summary>
/// What the suites of schedules and partitions share. Each instance has a fake clock, while its client keeps a long lease by the real one. So no
/// lease expires by itself.
/// </summary>
public abstract class WorkSuite : CoordinationSuite
{
    protected const int Hindered = 130;
    protected const int Lost = 133;
    protected const int StopsSlowly = 134;

    /// <summary>Central European time, on any system.</summary>
    public static TimeZoneInfo Berlin { get; } = TimeZoneInfo.CreateCustomTimeZone("CET", TimeSpan.FromHours(1), "CET", "CET", "CEST",
    [
        TimeZoneInfo.AdjustmentRule.CreateAdjustmentRule(
            DateTime.MinValue.Date,
            DateTime.MaxValue.Date,
            TimeSpan.FromHours(1),
            TimeZoneInfo.TransitionTime.CreateFloatingDateRule(new DateTime(1, 1, 1, 2, 0, 0), 3, 5, DayOfWeek.Sunday),
            TimeZoneInfo.TransitionTime.CreateFloatingDateRule(new DateTime(1, 1, 1, 3, 0, 0), 10, 5, DayOfWeek.Sunday)),
    ]);

    protected string Name { get; } = Guid.NewGuid().ToString("n");

    protected List<WorkInstance> Instances { get; } = [];

    protected void Advance(TimeSpan time) => Instances.ForEach(instance => instance.Clock.Advance(time));

    /// <summary>Waits while time passes, for timers that may not be set yet.</summary>
    protected Task PassUntilAsync(Func<bool> condition) => UntilAsync(() =>
    {
        Advance(TimeSpan.FromMilliseconds(100));
        return condition();
    });

    protected static Task ComplainsAsync(WorkInstance instance, string text) =>
        UntilAsync(async () => (await instance.ComplaintAsync())?.Contains(text, StringComparison.Ordinal) == true);

    protected static Task IsHealthyAsync(WorkInstance instance) => UntilAsync(async () => await instance.ComplaintAsync() is null);

    protected async Task<bool> HoldsAsync(EtcdClaim claim) => (await Client.Kv.CommitAsync(new EtcdTxn().If(claim.StillHeld), null, Token)).Succeeded;

    /// <summary>Ends an instance without notice, and then its lease as if it had expired.</summary>
    protected async Task CrashAsync(WorkInstance instance, string prefix)
    {
        Instances.Remove(instance);
        await instance.DisposeAsync();
        EtcdRangeResult keys = await Client.Kv.GetRangeAsync(EtcdRange.Prefix(prefix), null, Token);
        EtcdKeyValue member = keys.Items.First(key => !key.Lease.IsNone && key.Value.ToString().Contains($"\"{instance.Name}\"", StringComparison.Ordinal));
        await Client.Leases.RevokeAsync(member.Lease, null, Token);
    }

    /// <summary>Reads a gauge of each instance.</summary>
    protected List<int> Measure(string instrument)
    {
        List<int> values = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (published, _) =>
        {
            if (published.Name == instrument && published.Meter.Name == EtcdTelemetry.MeterName)
                listener.EnableMeasurementEvents(published);
        };
        listener.SetMeasurementEventCallback<int>((_, value, tags, _) => values.AddRange(Equals(tags[0].Value, Name) ? [value] : []));
        listener.Start();
        listener.RecordObservableInstruments();
        return values;
    }
}
