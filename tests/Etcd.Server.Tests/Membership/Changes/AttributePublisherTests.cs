using System.Diagnostics;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Membershippb;
using Etcd.Server.Commands;
using Etcd.Server.Membership.Changes;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Clusters;
using Etcd.Server.Tests.Node;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Membership.Changes;

/// <summary>
/// Goal: after the last member that runs etcd has been replaced, every member knows that all others have the extensions.
/// Method: etcd is simulated by what it does, which is to neither announce that attribute nor keep it.
/// </summary>
[Collection(nameof(Clusters.ClusterTests))]
public sealed class AttributePublisherTests
{
    private const int Members = 3;
    private const string Url = "http://m:2379";

    private readonly TestCluster _cluster = new(Members);
    private readonly HashSet<TestMember> _onEtcd = [];
    private readonly Dictionary<TestMember, AttributePublisher> _current = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Category", "CI")]
    public async Task After_a_rolling_conversion_each_member_knows_all_others()
    {
        await StartOnEtcdAsync();
        foreach (TestMember member in _cluster.Members.Values)
        {
            Assert.DoesNotContain(_cluster.Members.Values, KnowsAll);
            _onEtcd.Remove(member);
            await StartAsync(member);
            await SettleAsync();
        }

        await TickUntilAsync(() => _cluster.Members.Values.All(KnowsAll));
        await SettleAsync();
    }

    [Fact]
    public async Task After_the_last_etcd_member_has_left_each_knows_all_others()
    {
        await StartOnEtcdAsync();
        foreach (TestMember member in new[] { _cluster[1], _cluster[2] })
        {
            _onEtcd.Remove(member);
            await StartAsync(member);
            await SettleAsync();
        }

        // The last one has led, and sent its state to one that was behind.
        Forget(_cluster[1]);
        _ = _cluster.Leader!.Node.ProposeConfChangeAsync(ConfChangeCommand.Remove(_cluster[3].Id));
        await TickUntilAsync(() => _current.Keys.All(KnowsAll));
        await SettleAsync();
    }

    /// <summary>The first members have names before they have said anything, and need not say it twice.</summary>
    [Fact]
    public async Task Without_etcd_members_each_start_is_one_entry()
    {
        _cluster.Elect();
        Array.ForEach([.. _cluster.Members.Values], Forget);
        LogIndex before = _cluster.Leader!.Node.Committed;
        foreach (TestMember member in _cluster.Members.Values)
            await StartAsync(member);

        await SettleAsync();
        Assert.Equal(before.Value + Members, _cluster.Leader!.Node.Committed.Value);
    }

    /// <summary>A running member does it by itself: its own word is lost, and it speaks again when another one is upgraded.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public async Task Member_republishes_its_attributes_when_one_that_ran_etcd_is_converted()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(Members);
        RunningMember at = await cluster.WaitForLeaderAsync();
        MemberId lost = cluster["m1"].Member.MemberId;
        MemberId other = cluster["m2"].Member.MemberId;
        var said = new Queue<Func<RaftCommand>>([() => OfEtcd(lost)]);
        var sinceChange = Stopwatch.StartNew();
        bool isOnEtcd = false;
        await UntilAsync(async () =>
        {
            // Each lasts for some of the members' ticks.
            if (sinceChange.ElapsedMilliseconds > 2 * Limits.HeartbeatMilliseconds)
            {
                sinceChange.Restart();
                isOnEtcd = !isOnEtcd;
                said.Enqueue(isOnEtcd
                    ? () => OfEtcd(other)
                    : () => RaftCommand.Create(RaftCommandKind.ClusterMemberAttrSet, AttributesCommand.Encode(other, "m2", [Url])));
            }

            try
            {
                for (; said.TryPeek(out Func<RaftCommand>? command); said.Dequeue())
                    await at.Member.Api.Proposals.ProposeAsync(command());
            }
            catch (EtcdErrorException)
            {
                // Another leader was elected; it is said again.
                return false;
            }

            return cluster.Running.Values.All(m => m.Member.Members.Single(known => known.Id == lost).HasExtensions);
        }, "the member to speak again");
    }

    private static RaftCommand OfEtcd(MemberId id) => RaftCommand.Create(
        RaftCommandKind.ClusterMemberAttrSet,
        new ClusterMemberAttrSetRequest { MemberID = id.Value, MemberAttributes = new Attributes { Name = $"m{id}", ClientUrls = { Url } } }.ToByteArray());

    private static bool KnowsAll(TestMember member) => member.State.Current.Members.All(m => m.HasExtensions);

    private static void Forget(TestMember member)
    {
        foreach (Server.Membership.Member known in member.State.Current.Members)
            member.State.SetAttributes(known.Id, $"m{known.Id}", known.ClientUrls);
    }

    private async Task StartOnEtcdAsync()
    {
        TestMember leader = _cluster.Elect();
        foreach (MemberId id in _cluster.Members.Keys)
        {
            Task published = leader.Node.ProposeAsync(OfEtcd(id));
            await TickUntilAsync(() => published.IsCompletedSuccessfully);
        }

        _onEtcd.UnionWith(_cluster.Members.Values);
    }

    private async Task StartAsync(TestMember member)
    {
        var attributes = new AttributePublisher(
            member.Node, member.State, member.Id, $"m{member.Id}", [Url], _cluster.Clock, NullLogger.Instance, Cancel);
        Task published = attributes.PublishAsync();
        _current.Add(member, attributes);
        await TickUntilAsync(() => published.IsCompletedSuccessfully);
    }

    /// <summary>Until nobody has said anything for a second; they would not come to an end if each answered each.</summary>
    private async Task SettleAsync()
    {
        LogIndex last = default;
        int quiet = 0;
        await TickUntilAsync(() =>
        {
            LogIndex now = _cluster.Leader?.Node.Committed ?? default;
            quiet = now == last && now != default ? quiet + 1 : 0;
            last = now;
            return quiet == 10;
        });
    }

    // What was proposed continues on other threads.
    private Task TickUntilAsync(Func<bool> holds) => UntilAsync(() =>
    {
        if (holds())
            return true;

        _cluster.Tick();
        foreach (AttributePublisher attributes in _current.Values)
            attributes.Tick();

        foreach (TestMember member in _onEtcd)
            Forget(member);

        return false;
    }, "the members' attributes");
}
