using System.Diagnostics.Metrics;

namespace Etcd.Client.Hosting;

/// <summary>
/// Claims this instance's share of a group's partitions, and hands over the partitions that exceed that share. A partition's
/// key is created only if it is absent, and deleted only after the partition's services have stopped.
/// </summary>
internal sealed partial class PartitionGroup : WorkService, IEtcdPartitions
{
    // etcd takes 128 operations in a transaction by default.
    private const int BatchMax = 64;

    // A full store's reserve admits transactions of this size, and counts an overhead for each put (docs/sizing.md#keep-locks-working-in-a-full-store).
    private const int ReserveWriteBytes = 4096;
    private const int PutOverheadBytes = 256;

    // An adopted partition is kept for this many TTLs, unless the members change. Offering it again sooner would leave it unowned most of the time.
    private const int AdoptionTimesToLive = 25;

    private readonly PartitionSet _set;
    private readonly PartitionKeys _keys;
    private readonly Slot[] _slots;
    private readonly EtcdPartitionOptions _options;
    private readonly Type[] _serviceTypes;
    private readonly KeyValuePair<string, object?> _tag;
    private readonly Counter<long> _failures;
    private EtcdLeaseId[] _members = [];
    private string[] _unowned = [];
    private int _loggedCount = -1;

    public PartitionGroup(string name, PartitionSet set, IEnumerable<PartitionServiceType> types, EtcdPartitionOptions options, IServiceProvider services)
        : base($"the partitions '{name}'", PartitionKeys.Of(name), options, services)
    {
        (Name, _set, _options, _keys) = (name, set, options, new PartitionKeys(name, set.Id));
        _slots = [.. set.Names.Select((partition, index) => new Slot(index, partition, _keys.Owner(partition)))];
        _serviceTypes = [.. types.Select(static service => service.Type).Distinct()];
        if (_serviceTypes is [])
            throw new InvalidOperationException($"The partitions '{name}' have no service. Call AddPartitionService.");

        _tag = new("etcd.partitions.group", name);
        _failures = Meter.CreateCounter<long>("etcd.client.partitions.failures", "{failure}", "Failures of partition services.");
        Observe("count", "Partitions of the group.", () => _slots.Length);
        Observe("owned", "Partitions that this instance works on.", () => WorkItems.Values.Count(static workItem => !workItem.IsEnding));
        Observe("unowned", "Partitions of the group that no instance owns.", () => IsConnected ? _unowned.Length : null);
        Observe("failing", "Partitions whose service on this instance fails or does not stop.", () => WorkItems.Values.Count(static w => w.Problem is not null));
    }

    public string Name { get; }

    public IReadOnlyList<EtcdPartition> Owned
    {
        get
        {
            NoteUse();
            lock (Gate)
                return [.. _slots.Where(slot => WorkOf(slot) is { IsEnding: false }).Select(static slot => slot.Partition!)];
        }
    }

    protected override TimeSpan NextPlanIn => TimeSpan.FromDays(1);

    protected override bool IsIdle => _unowned is [] && _slots.All(static slot => slot.AdoptedAt is null);

    public ValueTask<EtcdPartitionGroupStatus?> GetStatusAsync(CancellationToken cancellationToken) =>
        Client.GetPartitionGroupAsync(WorkNames.Quote(Name), cancellationToken);

    protected override IEnumerable<string> FindProblems() => _unowned is []
        ? []
        : [$"{_unowned.Length} of {_slots.Length} partitions have no owner: {string.Join(", ", _unowned.Take(10))}{(_unowned.Length > 10 ? ", ..." : ".")}"];

    protected override WorkStep? Plan()
    {
        EtcdKeyValue? self = View.Find(_keys.Member(Lease));
        EtcdKeyValue?[] owners = [.. _slots.Select(slot => View.Find(slot.Key))];
        UpdateFromView(owners, isMember: self is not null);
        foreach (Slot slot in _slots.Where(slot => owners[slot.Index]?.Lease == Lease && WorkOf(slot) is null))
            Start(slot, owners[slot.Index]!);

        // Delete the member key first, so that the other instances' shares grow before the partitions become free.
        if (IsShuttingDown)
            return self is null ? Release(owners) ?? PublishProblems(owners) : WorkStep.Delete(self);
        if (!MayWork)
            return Release(owners);
        if (self?.Lease != Lease)
            return Release(owners) ?? Join();

        var share = PartitionAssignment.Of(Lease, _members, [.. owners.Select(static owner => owner?.Lease)]);
        StopSurplus(share.Quota);
        return Release(owners) ?? Claim(share, self) ?? PublishProblems(owners);
    }

    private WorkItem? WorkOf(Slot slot) => WorkItems.GetValueOrDefault(slot.Key);

    private bool IsWithin(long? since, TimeSpan time) => since is { } timestamp && Time.GetElapsedTime(timestamp) < time;

    private void UpdateFromView(EtcdKeyValue?[] owners, bool isMember)
    {
        EtcdLeaseId[] members = [.. View.Leased(_keys.Members).Select(static member => member.Lease).Distinct()];
        bool haveChanged = !members.AsSpan().SequenceEqual(_members);
        _members = members;
        _unowned = [.. _slots.Where(slot => owners[slot.Index] is null or { Lease.IsNone: true }).Select(static slot => slot.Name)];
        long now = Time.GetTimestamp();
        foreach (Slot slot in _slots)
        {
            slot.UnownedSince = isMember && owners[slot.Index] is null ? slot.UnownedSince ?? now : null;
            if (haveChanged)
                slot.AdoptedAt = null;
        }

        int owned = owners.Count(owner => owner?.Lease == Lease);
        if (_unowned is [] && owned != _loggedCount)
        {
            _loggedCount = owned;
            WorkLog.Owns(Log, owned, _slots.Length, Name, members.Length);
        }
    }

    // Partition 3 of 64 covers different work than partition 3 of 128, so two partition sets must never have keys at the same time.
    private WorkStep Join()
    {
        var all = EtcdRange.Prefix(PartitionKeys.Of(Name));
        var own = EtcdRange.Prefix(_keys.Set);
        // A key without a lease belongs to no instance, so it is ignored. If it blocked the join, all work would stop at the next
        // deployment.
        if (View.All.Where(key => !key.Lease.IsNone && !own.Contains(key.Key)).MinBy(static key => key.Key) is { } other)
        {
            throw new WorkBlockedException(other.Key.ToString().Split('/') is [_, _, var set, "members" or "owners", ..]
                ? $"It has {_set.Id} partitions, but other instances run with {set}. It joins once they have all stopped."
                : $"The leased key {other.Key} does not belong to the group. Delete it.");
        }

        PartitionMember member = WithServiceInfo(new PartitionMember(Options.Instance, _set.IsNamed ? _set.Names : null));
        return new(new EtcdTxn()
            .If(HasNoLeases(all.Start, own.Start), HasNoLeases(own.End, all.End))
            .Then(PutLeased(_keys.Member(Lease), WorkJson.Write(member, WorkJson.Default.PartitionMember))));

        static EtcdCompare HasNoLeases(EtcdKey start, EtcdKey end) => EtcdCompare.Lease(EtcdRange.Between(start, end)).EqualTo(0);
    }

    // Stop the most recently claimed partitions first. In a rolling deployment, the same few partitions then absorb all the moves.
    private void StopSurplus(int quota)
    {
        IEnumerable<WorkItem> kept = _slots
            .Where(slot => !IsWithin(slot.AdoptedAt, Options.TimeToLive * AdoptionTimesToLive))
            .Select(WorkOf).OfType<WorkItem>().Where(static workItem => !workItem.StoppingToken.IsCancellationRequested);
        foreach (WorkItem workItem in kept.OrderBy(static workItem => workItem.FencingRevision).Skip(quota))
            workItem.Stop();
    }

    private WorkStep? Release(EtcdKeyValue?[] owners) =>
        owners.Where((owner, index) => WorkOf(_slots[index]) is { HasStopped: true } workItem && workItem.Holds(owner)).Take(BatchMax).ToArray() is [_, ..] stopped
            ? WorkStep.Delete(stopped!)
            : null;

    // Any instance adopts a partition that stays unowned. The instance that it was assigned to has released it after failures,
    // cannot reach etcd, or runs a version that computes different shares.
    private WorkStep? Claim(PartitionAssignment share, EtcdKeyValue self)
    {
        EtcdValue value = OwnerValue(null);
        Slot[] claimed = Claimable(share.Offered.Select(index => _slots[index]));
        bool adopts = claimed is [];
        if (adopts)
            claimed = Claimable(_slots.Where(slot => slot.UnownedSince is not null && !IsWithin(slot.UnownedSince, Options.TimeToLive / 2)));
        if (claimed is [])
            return null;

        foreach (Slot slot in claimed)
            slot.AdoptedAt = adopts ? Time.GetTimestamp() : null;
        EtcdTxn transaction = new EtcdTxn()
            .If([EtcdCompare.CreateRevision(self.Key).EqualTo(self.CreateRevision), .. claimed.Select(static slot => EtcdCompare.NotExists(slot.Key))])
            .Then([.. claimed.Select(slot => PutLeased(slot.Key, value))]);
        return new(transaction, adopts ? () => WorkLog.Adopted(Log, claimed.Length, Name) : null);

        Slot[] Claimable(IEnumerable<Slot> slots) => Batch(slots.Where(MayClaim), slot => slot.Key.Length + value.Length);

        // Services of a lost claim may still be running.
        bool MayClaim(Slot slot) => WorkOf(slot) is null && !IsWithin(slot.GivenUpAt, Options.TimeToLive);
    }

    // Shows operators which partitions fail or do not stop. The put keeps the key's create revision, which is the fencing token.
    private WorkStep? PublishProblems(EtcdKeyValue?[] owners)
    {
        EtcdValue well = OwnerValue(null);
        (WorkItem Work, EtcdValue Value)[] changed = Batch(
            from slot in _slots
            let work = WorkOf(slot)
            where work is not null && work.Holds(owners[slot.Index])
            let value = work.Problem is { } problem ? OwnerValue(problem) : well
            where value != owners[slot.Index]!.Value
            select (work, value),
            static change => change.work.Key.Length + change.value.Length);
        return changed is []
            ? null
            : new(new EtcdTxn().If([.. changed.Select(static c => c.Work.StillHeld)]).Then([.. changed.Select(c => PutLeased(c.Work.Key, c.Value))]));
    }

    /// <summary>
    /// Returns the leading puts that fit into one transaction. After a failure, they must also fit into the reserve of a full
    /// store, which may be the only space left.
    /// </summary>
    private T[] Batch<T>(IEnumerable<T> puts, Func<T, int> bytesOf)
    {
        long room = IsFailing ? ReserveWriteBytes : long.MaxValue;
        return [.. puts.Take(BatchMax).TakeWhile((put, index) => (room -= PutOverheadBytes + bytesOf(put)) >= 0 || index == 0)];
    }

    private EtcdValue OwnerValue(string? problem) => WorkJson.Write(new PartitionOwner(Options.Instance, problem), WorkJson.Default.PartitionOwner);

    private void Observe(string name, string description, Func<int?> read) => Meter.CreateObservableGauge<int>(
        $"etcd.client.partitions.{name}",
        () =>
        {
            lock (Gate)
                return read() is { } value ? [new Measurement<int>(value, _tag)] : Array.Empty<Measurement<int>>();
        },
        "{partition}",
        description);

    /// <summary>This instance's local state for one partition. Times are timestamps of the clock.</summary>
    private sealed record Slot(int Index, string Name, EtcdKey Key)
    {
        /// <summary>The claim under which this instance last ran the partition.</summary>
        public EtcdPartition? Partition { get; set; }

        public long? UnownedSince { get; set; }

        public long? AdoptedAt { get; set; }

        public long? GivenUpAt { get; set; }
    }
}
