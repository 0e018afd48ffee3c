namespace Etcd.Server.Admission;

/// <summary>The bounded table of a member's callers. Guarded by the lock of <see cref="AdmissionControl"/>.</summary>
/// <param name="limits">The limits by user name; <see cref="UserLimits.Everyone"/> for all others except root.</param>
internal sealed class Callers(IReadOnlyDictionary<string, UserLimits> limits)
{
    /// <summary>So many users, and as many addresses. Further ones share one entry.</summary>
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

    /// <summary>Whether a caller is below its fair share of something that has run out: another one holds over twice as much.</summary>
    /// <param name="held">What the caller would hold.</param>
    /// <param name="amount">What any caller holds.</param>
    public bool IsBelowShare(long held, Func<Caller, long> amount)
    {
        foreach (Caller other in All)
        {
            if (amount(other) > 2 * held)
                return true;
        }

        return false;
    }

    /// <summary>Drops callers that hold nothing and have used none of their allowance.</summary>
    /// <param name="idleSince">They have been idle since then. While the table is nearly full, any time will do.</param>
    /// <param name="now">The timestamp.</param>
    /// <param name="clock">Its clock.</param>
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
                && caller.RequestAllowance?.IsUnused(clock) != false && caller.WriteAllowance?.IsUnused(clock) != false)
            {
                caller.IsForgotten = table.Remove(caller.Name);
            }
        }

        All.RemoveAll(static caller => caller.IsForgotten);
    }
}
