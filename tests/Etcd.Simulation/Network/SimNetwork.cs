using System.Buffers;
using Etcd.Server.Peers.Codec;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;

namespace Etcd.Simulation.Network;

/// <summary>
/// The network between all members: depending on the options, messages arrive late, twice, out of order or never. Links are directed, so a partition
/// can be one-way.
/// </summary>
internal sealed class SimNetwork(Scheduler scheduler, SimRandom random, Trace trace, ConsensusChecker checker)
{
    /// <summary>How long the sender of a snapshot waits for the answer.</summary>
    private const long SnapshotAnswerTime = 5 * Scheduler.Second;

    /// <summary>How long a connection that only drops packets still counts as active (the peers' read timeout).</summary>
    private const long SilenceTimeout = 5 * Scheduler.Second;

    private readonly List<(MemberId From, MemberId To)> _snapshotsInFlight = [];
    private readonly List<Action> _hangingCalls = [];
    private readonly Dictionary<(ulong From, ulong To), Link> _links = [];
    private readonly SortedDictionary<ulong, INetworkMember> _members = [];

    /// <summary>The current faults.</summary>
    public NetworkOptions Options { get; set; } = new();

    /// <summary>How many messages were sent.</summary>
    public long Sent { get; private set; }

    /// <summary>How many snapshots arrived.</summary>
    public long SnapshotsDelivered { get; private set; }

    /// <summary>Lets a test observe each message, or drop it by returning false.</summary>
    public Func<Message, bool>? Filter { get; set; }

    public void Join(INetworkMember member) => _members[member.Id.Value] = member;

    /// <summary>Cuts the link from one member to another.</summary>
    public void Cut(MemberId from, MemberId to) => LinkOf(from, to).Cut = true;

    /// <summary>Cuts a link without telling the sender: messages vanish, and requests hang until <see cref="Heal"/>.</summary>
    public void Blackhole(MemberId from, MemberId to)
    {
        Cut(from, to);
        LinkOf(from, to).SilentSince = scheduler.Now;
    }

    /// <summary>Makes appends and snapshots queue for a link. Other messages are small and have their own connection.</summary>
    public void LimitBandwidth(MemberId from, MemberId to, long bytesPerSecond) => LinkOf(from, to).BytesPerSecond = bytesPerSecond;

    public bool IsSendingSnapshot(MemberId from, MemberId to) => _snapshotsInFlight.Contains((from, to));

    public LinkTraffic Traffic(MemberId from, MemberId to) => LinkOf(from, to).Traffic;

    /// <summary>Whether the link from one member to another is cut.</summary>
    public bool IsCut(MemberId from, MemberId to) => LinkOf(from, to).Cut;

    /// <summary>When the messages on a link will have arrived, except reordered ones.</summary>
    public long DrainedAt(MemberId from, MemberId to) =>
        Math.Max(scheduler.Now, Math.Max(LinkOf(from, to).LastArrival, LinkOf(from, to).LastQueuedArrival));

    /// <summary>Restores all links.</summary>
    public void Heal()
    {
        foreach (Link link in _links.Values)
            (link.Cut, link.SilentSince, link.BytesPerSecond) = (false, null, 0);

        _hangingCalls.ForEach(broken => scheduler.After(Delay(), broken));
        _hangingCalls.Clear();
    }

    /// <summary>How long messages to a member have arrived without a loss; null if the last one was lost.</summary>
    public long? ActiveFor(MemberId from, MemberId to) =>
        LinkOf(from, to) is { ActiveSince: { } since } link && (!link.Cut || IsUnnoticed(link))
        && _members.TryGetValue(to.Value, out INetworkMember? member) && member.IsUp
            ? scheduler.Now - since
            : null;

    public void Send(INetworkMember from, object life, in Message message)
    {
        Sent++;
        checker.OnSend(from.Id, message);
        trace.Mix(1, from.Id.Value ^ (message.To.Value << 8), ((ulong)message.Type << 48) ^ message.Index.Value ^ (message.Term.Value << 24), message.Commit.Value);
        if (trace.IsOn)
            trace.Say(from.Name, "sends " + MessageText.Of(message));

        Link link = LinkOf(from.Id, message.To);
        if (link.Cut || link.UnderWay >= Options.QueueMax || random.Chance(Options.Loss) || !(Filter?.Invoke(message) ?? true))
        {
            Lose(from, life, link, message.To);
            return;
        }

        Message copy = Copied(message);
        Carry(from, life, link, copy);
        if (message.Type is not (MessageType.Prop or MessageType.StaleProp) && random.Chance(Options.Doubling))
            Carry(from, life, link, copy);
    }

    public void SendSnapshot(INetworkMember from, object life, Message message, Func<byte[]?> write)
    {
        Sent++;
        checker.OnSend(from.Id, message);
        trace.Mix(2, from.Id.Value ^ (message.To.Value << 8), message.Snapshot!.Index.Value, message.Term.Value);
        if (trace.IsOn)
            trace.Say(from.Name, "sends " + MessageText.Of(message));

        Link link = LinkOf(from.Id, message.To);
        // The state is read some time after it was pinned, while the member continues.
        scheduler.After(Delay(), () =>
        {
            if (!from.IsAlive(life))
            {
                // The sender has ended, and with it the state's reader.
                return;
            }

            if (write() is not { } content)
            {
                from.After(life, Delay(), inbox => inbox.ReportSnapshot(message.To, false));
                return;
            }

            _snapshotsInFlight.Add((message.From, message.To));
            link.Traffic.Snapshots++;
            link.Traffic.SnapshotBytes += content.Length;
            long takes = Delay() + Transmit(link, content.Length) + (content.Length * Scheduler.Second / Options.SnapshotBytesPerSecond);
            bool breaks = random.Chance(Options.SnapshotBreaks) || !(Filter?.Invoke(message) ?? true);
            scheduler.After(takes, () => Arrive(from, life, link, message, content, breaks));
        });
    }

    /// <summary>Carries a request, or the answer to one, over a connection of its own.</summary>
    /// <param name="from">The sender.</param>
    /// <param name="to">The receiver.</param>
    /// <param name="broken">Called if it does not arrive.</param>
    /// <param name="arrived">Called when it arrives.</param>
    public void Carry(MemberId from, MemberId to, Action broken, Action arrived)
    {
        Link link = LinkOf(from, to);
        bool breaks = random.Chance(Options.Loss);
        scheduler.After(Delay(), () =>
        {
            if (link.SilentSince is not null)
                _hangingCalls.Add(broken);
            else
                (breaks || link.Cut ? broken : arrived)();
        });
    }

    private void Arrive(INetworkMember from, object life, Link link, Message message, byte[] content, bool breaks)
    {
        _snapshotsInFlight.Remove((message.From, message.To));
        if (breaks || link.Cut || !_members.TryGetValue(message.To.Value, out INetworkMember? to) || !to.IsUp || !from.IsAlive(life))
        {
            from.After(life, Delay(), inbox => inbox.ReportSnapshot(message.To, false));
            return;
        }

        SnapshotsDelivered++;
        trace.Mix(3, to.Id.Value, message.Snapshot!.Index.Value);
        bool isSettled = false;
        void Settle(bool arrived)
        {
            if (!isSettled)
            {
                isSettled = true;
                bool answerComes = !LinkOf(message.To, message.From).Cut;
                from.After(life, Delay(), inbox => inbox.ReportSnapshot(message.To, arrived && answerComes));
            }
        }

        to.ReceiveSnapshot(Copied(message), content, Settle);
        // A dead receiver never answers; the sender eventually sees the connection fail.
        scheduler.After(SnapshotAnswerTime, () => Settle(false));
    }

    private void Carry(INetworkMember from, object life, Link link, Message message)
    {
        long arrival = scheduler.Now + Delay();
        if (!random.Chance(Options.Reordering))
        {
            arrival = Math.Max(arrival, link.LastArrival + 1);
            link.LastArrival = arrival;
        }

        if (message.Type == MessageType.App)
        {
            int bytes = MessageCodec.Size(message);
            link.Traffic.AppendBytes += bytes;
            if (Transmit(link, bytes) is > 0 and long wait)
                arrival = link.LastQueuedArrival = Math.Max(arrival + wait, link.LastQueuedArrival + 1);
        }

        link.UnderWay++;
        scheduler.At(arrival, () =>
        {
            link.UnderWay--;
            if (link.Cut || !_members.TryGetValue(message.To.Value, out INetworkMember? to) || !to.IsUp)
            {
                Lose(from, life, link, message.To);
                return;
            }

            link.ActiveSince ??= scheduler.Now;
            to.Receive(message);
        });
    }

    private void Lose(INetworkMember from, object life, Link link, MemberId to)
    {
        if (IsUnnoticed(link))
            return;

        link.ActiveSince = null;
        if (!random.Chance(Options.ReportsLoss))
            return;

        from.After(life, Delay(), inbox =>
        {
            inbox.ReportUnreachable(to);
            inbox.ReportInterrupted(to);
        });
    }

    private bool IsUnnoticed(Link link) => scheduler.Now - link.SilentSince < SilenceTimeout;

    /// <summary>Queues bytes for a link, and returns the time until they have left.</summary>
    private long Transmit(Link link, int bytes)
    {
        long duration = link.BytesPerSecond == 0 ? 0 : bytes * Scheduler.Second / link.BytesPerSecond;
        link.BusyUntil = Math.Max(link.BusyUntil, scheduler.Now) + duration;
        return link.BusyUntil - scheduler.Now;
    }

    private long Delay() => random.LogUniform(Options.DelayMin, Options.DelayMax);

    /// <summary>
    /// Serializes and parses the message, as a real connection would: nothing is shared with the sender, and fields that are not transmitted are
    /// lost.
    /// </summary>
    public static Message Copied(in Message message)
    {
        byte[] wire = ArrayPool<byte>.Shared.Rent(MessageCodec.Size(message));
        int length = MessageCodec.Write(wire, message);
        Message copy = MessageCodec.Read(wire.AsSpan(0, length));
        ArrayPool<byte>.Shared.Return(wire);
        return copy;
    }

    private Link LinkOf(MemberId from, MemberId to)
    {
        if (!_links.TryGetValue((from.Value, to.Value), out Link? link))
            _links.Add((from.Value, to.Value), link = new Link());

        return link;
    }

    private sealed class Link
    {
        public LinkTraffic Traffic;

        public bool Cut { get; set; }

        public long? SilentSince { get; set; }

        /// <summary>Zero for no limit.</summary>
        public long BytesPerSecond { get; set; }

        public long BusyUntil { get; set; }

        public long LastQueuedArrival { get; set; }

        public int UnderWay { get; set; }

        public long LastArrival { get; set; }

        public long? ActiveSince { get; set; }
    }
}
