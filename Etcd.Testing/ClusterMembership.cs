using System.Globalization;
using Etcd.Testing.Faults;

namespace Etcd.Testing;

/// <summary>The settings that make a test server a member of a cluster.</summary>
/// <param name="Index">The member's index.</param>
/// <param name="PeerPorts">The peer ports of all members.</param>
/// <param name="Token">Gives the cluster an id of its own.</param>
/// <param name="Dials">The connections between the members.</param>
internal sealed record ClusterMembership(int Index, IReadOnlyList<int> PeerPorts, string Token, PeerConnectionRegistry Dials)
{
    public string Name => NameOf(Index);

    public string PeerUrl => UrlOf(PeerPorts[Index]);

    /// <summary>All members, as <c>--initial-cluster</c> lists them.</summary>
    public string InitialCluster => string.Join(',', PeerPorts.Select((port, i) => $"{NameOf(i)}={UrlOf(port)}"));

    private static string NameOf(int index) => string.Create(CultureInfo.InvariantCulture, $"etcd-{index}");

    private static string UrlOf(int port) => string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{port}");
}
