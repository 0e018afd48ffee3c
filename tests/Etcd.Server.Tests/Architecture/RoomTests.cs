using System.Reflection;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Architecture;

/// <summary>
/// Holds the arrows of docs/ARCHITECTURE.md over the compiled server: which room may know which, and what the pure rooms
/// may not touch. A room is a folder of Etcd.Server; some have rooms of their own below them.
/// </summary>
public sealed class RoomTests
{
    private static readonly Assembly Server = typeof(Revision).Assembly;

    /// <summary>The core, from the bottom up: what each room may mention besides itself and Primitives.</summary>
    private static readonly Dictionary<string, string[]> Core = new(StringComparer.Ordinal)
    {
        ["Primitives"] = [],
        ["Raft"] = [],
        ["RaftWire"] = ["Raft"],
        ["Io"] = [],
        ["Admission"] = [],
        ["Bolt"] = ["Io"],
        ["Wal"] = ["Io", "Raft", "RaftWire"],
        ["Archive"] = ["Io", "Raft", "RaftWire", "Wal"],
        ["Storage"] = ["Admission", "Io"],
        ["Watch"] = ["Admission", "Auth", "Storage", "Io"],
        ["Lease"] = ["Storage", "Io"],
        ["Membership"] = [],
        ["Auth"] = [],
        ["Snapshots"] = ["Io", "Raft"],
        ["Commands"] = ["Admission", "Storage", "Lease", "Membership", "Auth", "Raft"],
        ["Admission.Estimates"] = ["Admission", "Commands", "Storage", "Lease", "Auth", "Alarms", "Membership", "Snapshots.State"],
        ["Admission.Calls"] = ["Admission", "Admission.Estimates"],
        ["Quota"] = ["Admission", "Admission.Estimates", "Commands", "Storage"],
        ["Alarms"] = ["Commands", "Quota"],
        ["Auth.Permissions"] = ["Auth", "Commands", "Storage", "Lease"],
        ["Snapshots.State"] = ["Bolt", "Storage", "Lease", "Membership", "Auth", "Alarms", "Raft", "Io"],
        ["Snapshots.Prepared"] = ["Admission", "Bolt", "Io", "Storage", "Snapshots.State"],
        ["Apply"] = ["Admission", "Bolt", "Storage", "Watch", "Lease", "Membership", "Auth", "Auth.Permissions", "Alarms", "Quota", "Commands", "Snapshots.State", "Raft", "Io"],
        ["Peers"] = ["Raft", "RaftWire", "Membership", "Snapshots", "Io"],
        ["DataDirectory"] = ["Admission", "Bolt", "Wal", "Snapshots", "Snapshots.State", "Apply", "Commands", "Storage", "Lease", "Membership", "Auth", "Raft", "Io"],
        ["Node"] =
        [
            "Raft", "Wal", "Snapshots", "Snapshots.State", "Apply", "Alarms", "Quota", "Commands", "Peers", "Storage", "Watch", "Lease", "Membership", "Auth", "Io",
            "Admission",
            // The node ticks it, and it proposes to the node.
            "Lease.Expiry",
        ],
        // The SDK and etcdctl compile it too.
        ["Tls.Trust"] = [],
    };

    /// <summary>What a running member does besides requests: these stand on the core, and on each other.</summary>
    private static readonly string[] AroundTheNode =
        ["Archive.Writing", "Compaction", "Integrity", "LiveRestore", "Quota.Monitor", "Leadership", "Lease.Expiry", "Lease.Renewals", "Membership.Changes", "Membership.Versions"];

    /// <summary>The way in and out: these stand on the core, on each other, and on flags and listeners.</summary>
    private static readonly string[] Connections =
        ["Diagnostics.Causes", "Tls", "Peers.Http", "Snapshots.Transfer", "Snapshots.OfflineRestore", "Archive.Reading"];

    /// <summary>
    /// Token validation is under Auth, but outside the core, which must not use it: it fetches keys over HTTP and waits for the node.
    /// </summary>
    private static readonly Dictionary<string, string[]> TokenValidation = new(StringComparer.Ordinal)
    {
        ["Auth.Issuers"] = ["Auth", "Io", "Storage", "Tls.Trust"],
        ["Auth.Validation"] = ["Auth", "Auth.Issuers", "Node"],
    };

    /// <summary>What puts the others together.</summary>
    private static readonly string[] Top =
        ["Composition", "Hosting", "Hosting.Flags", "Hosting.Listeners", "Hosting.SocketThread", "Diagnostics", "Upkeep", "Peers.Services", "Lifecycle"];

    private static readonly Dictionary<string, string[]> Arrows = new(
        [
            .. Core,
            .. TokenValidation,
            .. AroundTheNode.Select(r => KeyValuePair.Create(r, (string[])[.. Core.Keys, .. AroundTheNode])),
            .. Connections.Select(r => KeyValuePair.Create(r, (string[])[.. Core.Keys, .. Connections, "Hosting", "Hosting.Flags", "Hosting.Listeners"])),
            KeyValuePair.Create("Api", (string[])[.. Core.Keys, .. TokenValidation.Keys]),
            .. Top.Select(r => KeyValuePair.Create(r, (string[])[.. Core.Keys, .. TokenValidation.Keys, .. AroundTheNode, .. Connections, "Api", .. Top])),
        ],
        StringComparer.Ordinal);

    /// <summary>The metrics name the state, and a restored member gets the ID that it would have as a founder.</summary>
    private static readonly (string Room, Type Type)[] Exceptions =
        [("Api", typeof(MemberState)), ("Snapshots.OfflineRestore", typeof(ClusterBootstrap)), ("Snapshots.OfflineRestore", typeof(ClusterStartException))];

    /// <summary>Rooms that may use protobuf messages; the others see values, bytes, the error table and the wire helpers.</summary>
    private static readonly string[] MayUseMessages =
    [
        "Wal", "Snapshots", "Auth", "Auth.Permissions", "Commands", "Alarms", "Snapshots.State", "Apply", "DataDirectory", "Peers", "Compaction", "Membership.Versions",
        "Admission.Estimates", "Admission.Calls", "Api", .. Connections, .. Top,
    ];

    /// <summary>The pure state machine: what it may not mention at all.</summary>
    private static readonly string[] ForbiddenInRaft =
    [
        "System.Threading", "System.IO", "System.Net", "System.Diagnostics.Stopwatch", "System.TimeProvider", "System.DateTime",
        "System.DateTimeOffset", "Microsoft.Extensions", "Google.Protobuf", "Etcd.Protocol", "System.Random",
    ];

    public static TheoryData<string> Rooms => [.. RoomsInAssembly()];

    [Fact]
    public void Every_room_has_its_arrows_written_down() =>
        Assert.Empty(RoomsInAssembly().Except(Arrows.Keys));

    [Theory]
    [MemberData(nameof(Rooms))]
    public void A_room_knows_only_the_rooms_below_it(string room)
    {
        HashSet<string> allowed = [room, "Primitives", .. Arrows[room]];
        Assert.Empty(References(room)
            .Where(r => RoomOf(r.To) is { } other && !allowed.Contains(other) && !Exceptions.Contains((room, r.To)))
            .Select(r => $"{r.From} mentions {r.To}"));
    }

    [Theory]
    [MemberData(nameof(Rooms))]
    public void Only_the_rooms_at_the_border_know_protobuf_messages(string room)
    {
        if (MayUseMessages.Contains(room))
        {
            Assert.Contains(room, Arrows.Keys);
            return;
        }

        string[] open = ["Etcd.Protocol.Errors", "Etcd.Protocol.Wire"];
        Assert.Empty(References(room)
            .Where(r => r.To.Namespace is { } space && !open.Contains(space)
                && (space.StartsWith("Etcd.Protocol", StringComparison.Ordinal) || space.StartsWith("Google.Protobuf", StringComparison.Ordinal)))
            .Select(r => $"{r.From} mentions {r.To}"));
    }

    [Fact]
    public void Raft_touches_no_task_clock_disk_or_message() =>
        Assert.Empty(References("Raft")
            .Where(static r => r.To.Namespace != "System.IO.Hashing") // Pure functions, despite the name.
            .Where(r => ForbiddenInRaft.Any(f => (r.To.FullName ?? "").StartsWith(f, StringComparison.Ordinal)))
            .Select(r => $"{r.From} mentions {r.To}"));

    [Fact]
    public void The_scan_sees_what_methods_do()
    {
        // A scan that finds nothing would hold every rule: it must see a reference that only an instruction makes.
        HashSet<Type> found = TypeReferences.Of(typeof(Probe));
        Assert.Contains(typeof(System.Text.StringBuilder), found);
    }

    private static IEnumerable<(Type From, Type To)> References(string room) =>
        from type in Server.GetTypes()
        where RoomOf(type) == room
        from other in TypeReferences.Of(type)
        select (type, other);

    private static IEnumerable<string> RoomsInAssembly() =>
        Server.GetTypes().Select(RoomOf).OfType<string>().Distinct().Order(StringComparer.Ordinal);

    /// <summary>The room of the longest name that fits; a new folder is a room that nobody has written down yet.</summary>
    private static string? RoomOf(Type type)
    {
        const string prefix = "Etcd.Server.";
        if (type.Assembly != Server || type.Namespace is not { } space || !space.StartsWith(prefix, StringComparison.Ordinal))
            return null;

        string folder = space[prefix.Length..];
        for (string name = folder; name.Length > 0; name = name[..Math.Max(0, name.LastIndexOf('.'))])
        {
            if (Arrows.ContainsKey(name))
                return name;
        }

        return folder;
    }

    private static class Probe
    {
        public static int Length() => new System.Text.StringBuilder("seen").Length;
    }
}
