using System.Reflection;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Architecture;

/// <summary>
/// Checks the layering of docs/ARCHITECTURE.md against the compiled server: which layer may depend on which, and what Raft must not use.
/// A layer is a folder of Etcd.Server. A subfolder belongs to its parent's layer unless it is listed itself.
/// </summary>
public sealed class LayerTests
{
    private static readonly Assembly Server = typeof(Revision).Assembly;

    /// <summary>The core, from the bottom up: what each layer may depend on besides itself and Primitives.</summary>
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

    /// <summary>Background work, which may depend on the core and on other background work.</summary>
    private static readonly string[] BackgroundWork =
        ["Archive.Writing", "Compaction", "Integrity", "LiveRestore", "Quota.Monitor", "Leadership", "Lease.Expiry", "Lease.Renewals", "Membership.Changes", "Membership.Versions"];

    /// <summary>The network and entry points, which may depend on the core, on each other, and on flags and listeners.</summary>
    private static readonly string[] Network =
        ["Diagnostics.ConnectionErrors", "Tls", "Peers.Http", "Snapshots.Transfer", "Snapshots.OfflineRestore", "Archive.Reading"];

    /// <summary>
    /// Token validation is under Auth, but outside the core, which must not use it: it fetches keys over HTTP and waits for the node.
    /// </summary>
    private static readonly Dictionary<string, string[]> TokenValidation = new(StringComparer.Ordinal)
    {
        ["Auth.Issuers"] = ["Auth", "Io", "Storage", "Tls.Trust"],
        ["Auth.Validation"] = ["Auth", "Auth.Issuers", "Node"],
    };

    /// <summary>The layers that compose the others, and may depend on all of them.</summary>
    private static readonly string[] Composition =
        ["Composition", "Hosting", "Hosting.Flags", "Hosting.Listeners", "Hosting.SocketThread", "Diagnostics", "Peers.Services", "Lifecycle"];

    private static readonly Dictionary<string, string[]> AllowedDependencies = new(
        [
            .. Core,
            .. TokenValidation,
            .. BackgroundWork.Select(r => KeyValuePair.Create(r, (string[])[.. Core.Keys, .. BackgroundWork])),
            .. Network.Select(r => KeyValuePair.Create(r, (string[])[.. Core.Keys, .. Network, "Hosting", "Hosting.Flags", "Hosting.Listeners"])),
            KeyValuePair.Create("Api", (string[])[.. Core.Keys, .. TokenValidation.Keys]),
            .. Composition.Select(r => KeyValuePair.Create(r, (string[])[.. Core.Keys, .. TokenValidation.Keys, .. BackgroundWork, .. Network, "Api", .. Composition])),
        ],
        StringComparer.Ordinal);

    /// <summary>The metrics name the state, and a restored member gets the ID that it would have as a founder.</summary>
    private static readonly (string Layer, Type Type)[] Exceptions =
        [("Api", typeof(MemberState)), ("Snapshots.OfflineRestore", typeof(ClusterBootstrap)), ("Snapshots.OfflineRestore", typeof(ClusterStartException))];

    /// <summary>Layers that may use protobuf messages; the others see values, bytes, the error table and the wire helpers.</summary>
    private static readonly string[] MayUseMessages =
    [
        "Wal", "Snapshots", "Auth", "Auth.Permissions", "Commands", "Alarms", "Snapshots.State", "Apply", "DataDirectory", "Peers", "Compaction", "Membership.Versions",
        "Admission.Estimates", "Admission.Calls", "Api", .. Network, .. Composition,
    ];

    /// <summary>What Raft must not use, because it is a pure state machine.</summary>
    private static readonly string[] ForbiddenInRaft =
    [
        "System.Threading", "System.IO", "System.Net", "System.Diagnostics.Stopwatch", "System.TimeProvider", "System.DateTime",
        "System.DateTimeOffset", "Microsoft.Extensions", "Google.Protobuf", "Etcd.Protocol", "System.Random",
    ];

    public static TheoryData<string> Layers => [.. LayersInAssembly()];

    [Fact]
    public void Every_layer_declares_its_dependencies() =>
        Assert.Empty(LayersInAssembly().Except(AllowedDependencies.Keys));

    [Theory]
    [MemberData(nameof(Layers))]
    public void A_layer_depends_only_on_the_layers_below_it(string layer)
    {
        HashSet<string> allowed = [layer, "Primitives", .. AllowedDependencies[layer]];
        Assert.Empty(References(layer)
            .Where(r => LayerOf(r.To) is { } other && !allowed.Contains(other) && !Exceptions.Contains((layer, r.To)))
            .Select(r => $"{r.From} mentions {r.To}"));
    }

    [Theory]
    [MemberData(nameof(Layers))]
    public void Only_the_listed_layers_use_protobuf_messages(string layer)
    {
        if (MayUseMessages.Contains(layer))
        {
            Assert.Contains(layer, AllowedDependencies.Keys);
            return;
        }

        string[] open = ["Etcd.Protocol.Errors", "Etcd.Protocol.Wire"];
        Assert.Empty(References(layer)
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
    public void The_scan_finds_references_in_method_bodies()
    {
        // A scan that finds nothing would pass every rule, so check that it finds a reference that occurs only in a method body.
        HashSet<Type> found = TypeReferences.Of(typeof(Probe));
        Assert.Contains(typeof(System.Text.StringBuilder), found);
    }

    private static IEnumerable<(Type From, Type To)> References(string layer) =>
        from type in Server.GetTypes()
        where LayerOf(type) == layer
        from other in TypeReferences.Of(type)
        select (type, other);

    private static IEnumerable<string> LayersInAssembly() =>
        Server.GetTypes().Select(LayerOf).OfType<string>().Distinct().Order(StringComparer.Ordinal);

    /// <summary>Returns the layer with the longest matching name. A new top-level folder counts as an undeclared layer.</summary>
    private static string? LayerOf(Type type)
    {
        const string prefix = "Etcd.Server.";
        if (type.Assembly != Server || type.Namespace is not { } space || !space.StartsWith(prefix, StringComparison.Ordinal))
            return null;

        string folder = space[prefix.Length..];
        for (string name = folder; name.Length > 0; name = name[..Math.Max(0, name.LastIndexOf('.'))])
        {
            if (AllowedDependencies.ContainsKey(name))
                return name;
        }

        return folder;
    }

    private static class Probe
    {
        public static int Length() => new System.Text.StringBuilder("seen").Length;
    }
}
