using System.Text.Json.Nodes;

namespace Etcd.Bench.Faults.Injection;

/// <summary>
/// The network between the members: a bridge in a namespace of its own, with no route to the machine's network. Packets are dropped on the
/// bridge, because a sender's TCP stack would be told of a local drop.
/// </summary>
internal sealed class PeerNetwork : IDisposable
{
    private readonly NetworkNamespace _bridge = new();

    public static string AddressOf(int member) => $"10.0.0.{member + 1}";

    /// <summary>The nftables match for the packets that a member sends.</summary>
    public static string From(int member) => $"ip saddr {AddressOf(member)}";

    /// <summary>The nftables match for the packets that a member receives.</summary>
    public static string To(int member) => $"ip daddr {AddressOf(member)}";

    public async Task ConnectAsync(IEnumerable<NetworkNamespace> members)
    {
        await _bridge.RunAsync("ip", "link add peers up type bridge");
        foreach ((int index, NetworkNamespace member) in members.Index())
        {
            await _bridge.RunAsync("ip", $"link add port{index} up master peers type veth peer name eth0 netns {member.Path}");
            await member.RunAsync("ip", $"address add {AddressOf(index)}/24 dev eth0");
            await member.RunAsync("ip", "link set eth0 up");
            await member.RunAsync("ip", "link set lo up");
        }
    }

    /// <summary>Starts to drop the packets that any of the nftables matches selects.</summary>
    public Task DropAsync(IEnumerable<string> matches) => _bridge.RunAsync(
        "nft",
        "add table bridge faults; add chain bridge faults peers { type filter hook forward priority 0; }"
        + string.Concat(matches.Select(match => $"; add rule bridge faults peers {match} counter drop")));

    /// <summary>Stops dropping, and returns the number of dropped packets for each match.</summary>
    public async Task<long[]> StopDroppingAsync()
    {
        JsonNode table = JsonNode.Parse(await _bridge.RunAsync("nft", "--json list table bridge faults"))!;
        await _bridge.RunAsync("nft", "delete table bridge faults");
        return [.. table["nftables"]!.AsArray()
            .SelectMany(item => item!["rule"]?["expr"]?.AsArray() ?? [])
            .Select(expression => (long?)expression!["counter"]?["packets"])
            .OfType<long>()];
    }

    /// <summary>Limits the rate at which a member receives.</summary>
    public Task ThrottleAsync(int member, int megabitsPerSecond) =>
        _bridge.RunAsync("tc", $"qdisc add dev port{member} root tbf rate {megabitsPerSecond}mbit burst 64kb latency 100ms");

    /// <summary>Removes the limit, and returns the number of bytes that passed through it.</summary>
    public async Task<long> StopThrottlingAsync(int member)
    {
        JsonNode queues = JsonNode.Parse(await _bridge.RunAsync("tc", $"-statistics -json qdisc show dev port{member}"))!;
        await _bridge.RunAsync("tc", $"qdisc delete dev port{member} root");
        return (long)queues[0]!["bytes"]!;
    }

    public void Dispose() => _bridge.Dispose();
}
