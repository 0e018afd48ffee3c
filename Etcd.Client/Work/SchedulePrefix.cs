namespace Etcd.Client;

/// <summary>
/// A prefix that looks like a schedule's in some namespace, such as <c>app/schedules/report/</c>. It belongs to a schedule only
/// if it has a readable state key.
/// </summary>
internal readonly record struct SchedulePrefix(EtcdKey Prefix)
{
    private static readonly EtcdKey RootName = ScheduleKeys.Root;

    /// <summary>The prefix of all schedules in its namespace.</summary>
    public EtcdKey Root => Parent(Prefix);

    public EtcdKey State => Prefix.Append("state");

    public EtcdKey Summary => Prefix.Append("summary");

    public EtcdKey Pause => Prefix.Append("pause");

    public EtcdKey Trigger => Prefix.Append("trigger");

    public EtcdKey History => Prefix.Append("history/");

    /// <summary>The folders that a key may belong to. A schedule's keys are one or two levels deep.</summary>
    public static IEnumerable<SchedulePrefix> Of(EtcdKey key) => key.Span.IndexOf(RootName.Span) < 0
        ? []
        : new SchedulePrefix[] { new(Parent(key)), new(Parent(Parent(key))) }.Where(static folder => folder.Root.Span.EndsWith(RootName.Span));

    // A copy, because a key shares its memory with the whole response.
    private static EtcdKey Parent(EtcdKey key) => key.IsEmpty ? key : new(key.Span[..(key.Span[..^1].LastIndexOf((byte)'/') + 1)].ToArray());
}
