namespace Etcd.Server.Alarms;

/// <summary>
/// The cluster's alarms as of the last applied entry; the same on every member. Only the apply thread changes them; any
/// thread may read.
/// </summary>
internal sealed class AlarmStore
{
    private RaisedAlarm[] _raised = [];

    /// <summary>The alarms by kind, then by member. The list is immutable.</summary>
    public IReadOnlyList<RaisedAlarm> Raised => Volatile.Read(ref _raised);

    /// <summary>Whether there is no alarm, which is the normal case.</summary>
    public bool IsEmpty => Volatile.Read(ref _raised).Length == 0;

    /// <summary>Whether any member has an alarm of this kind.</summary>
    public bool Has(AlarmKind kind)
    {
        foreach (RaisedAlarm alarm in Volatile.Read(ref _raised))
        {
            if (alarm.Kind == kind)
                return true;
        }

        return false;
    }

    public bool Contains(RaisedAlarm alarm) => Array.IndexOf(Volatile.Read(ref _raised), alarm) >= 0;

    /// <summary>Raises an alarm; no effect if it is raised already.</summary>
    /// <param name="alarm">The alarm; its kind must not be None.</param>
    public void Raise(RaisedAlarm alarm)
    {
        if (!Contains(alarm))
            Replace(_raised.Append(alarm));
    }

    /// <summary>Disarms an alarm.</summary>
    /// <returns>Whether it was raised.</returns>
    public bool Disarm(RaisedAlarm alarm)
    {
        bool raised = Contains(alarm);
        if (raised)
            Replace(_raised.Where(a => a != alarm));

        return raised;
    }

    /// <summary>Replaces all alarms after installing a snapshot.</summary>
    public void Replace(IEnumerable<RaisedAlarm> alarms)
    {
        RaisedAlarm[] sorted = [.. alarms.Distinct().OrderBy(a => a.Kind).ThenBy(a => a.Member.Value)];
        Volatile.Write(ref _raised, sorted);
    }
}
