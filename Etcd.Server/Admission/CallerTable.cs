namespace Etcd.Server.Admission;

/// <summary>The bounded table of a member's callers. Guarded by the lock of <see cref="AdmissionControl"/>.</summary>
/// <param name="limits">The limits by user name; <see cref="UserLimits.Everyone"/> for all others except root.</param>
internal sealed class CallerTable(IReadOnlyDictionary<string, UserLimits> limits)
{
    /// <summary>The maximum number of users, and separately of addresses. Further callers share one entry.</summary>
    public const int CountMax = 2048;

    public const string Others = "(others)";

    private const string Root = "root";

    private readonly Dictionary<string, Caller> _users = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Caller> _addresses = new(StringComparer.Ordinal);

    public List<Caller> All { get; } = [];

    public Caller Find(string name, bool isUser, long now)
    {
        Dictionary<string, Caller> table = isUser ? _users : _addresses;
        if (!table.TryGetValue(name, out Caller? caller))
        {
            UserLimits? own = isUser ? limits.GetValueOrDefault(name) : null;
            bool isRoot = isUser && name == Root;
            if (table.Count >= CountMax && own is null && !isRoot && name != Others)
                return Find(Others, isUser, now);

            caller = table[name] = new Caller(name, isUser, own ?? (isRoot ? null : limits.GetValueOrDefault(UserLimits.Everyone)));
            All.Add(caller);
        }

        caller.SeenAt = now;
        return caller;
    }

    /// <summary>Whether a caller is below its fair share of an exhausted resource: another caller holds more than twice as much.</summary>
    /// <param name="held">The amount that the caller would hold.</param>
    /// <param name="amount">Returns the amount that a given caller holds.</param>
    public bool IsBelowShare(long held, Func<Caller, long> amount)
    {
        foreach (Caller other in All)
        {
            if (amount(other) > 2 * held)
                return true;
        }

        return false;
    }

    /// <summary>Drops callers that hold nothing and whose token buckets are full.</summary>
    /// <param name="idleSince">Only callers idle since this timestamp are dropped. It is ignored while the table is nearly full.</param>
    /// <param name="now">The current timestamp.</param>
    /// <param name="clock">The source of the timestamps.</param>
    public void ForgetIdle(long idleSince, long now, TimeProvider clock)
    {
        foreach (Caller caller in All)
        {
            Dictionary<string, Caller> table = caller.IsUser ? _users : _addresses;
            if (caller.Bytes > 0 || caller.Leases.Count > 0)
            {
                caller.SeenAt = now;
            }
            else if ((caller.SeenAt < idleSince || table.Count > CountMax / 4 * 3)
                && caller.RequestBucket?.IsUnused(clock) != false && caller.WriteBucket?.IsUnused(clock) != false)
            {
                caller.IsForgotten = table.Remove(caller.Name);
            }
        }

        All.RemoveAll(static caller => caller.IsForgotten);
    }
}
