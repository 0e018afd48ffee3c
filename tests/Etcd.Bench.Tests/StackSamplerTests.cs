using Etcd.Bench.Profile;

namespace Etcd.Bench.Tests;

/// <summary>Goal: a sample counts for the step of a request that it was taken in. Method: stacks as <c>perf script</c> prints them.</summary>
public sealed class StackSamplerTests
{
    [Theory]
    [InlineData("write and sync the log", "fdatasync", "[unknown]")]
    [InlineData("write and sync the log", "do_syscall_64", "instance bool [Etcd.Server] Etcd.Server.Io.Os.Unix::DataSync(int32)[Tier1]",
        "instance void [Etcd.Server] Etcd.Server.Wal.WalWriter::Sync()[Tier1]", "instance bool [Etcd.Server] Etcd.Server.Node.MemberNode::RunLogOnce()[Tier1]")]
    [InlineData("raft, and the calls that wait for it", "instance void [System.Private.CoreLib] System.Collections.Generic.List`1[System.__Canon]::Add(!0)[PreJIT]",
        "instance bool [Etcd.Server] Etcd.Server.Node.Owner.OwnerStep::Run()[Tier1]")]
    [InlineData("apply the entry", "instance bool [Etcd.Server] Etcd.Server.Node.Apply.EntryApplier::ApplyBatch()[Tier1]")]
    [InlineData("the store: index, records, checkpoints", "instance uint8[] [Etcd.Server] Etcd.Server.Storage.MvccStore::Read(uint8[])[Tier1]")]
    [InlineData("messages of the members", "instance void [Etcd.Server] Etcd.Server.Peers.Http.BlockingConnection::Read(int32)[Tier1]")]
    [InlineData("raft, and the calls that wait for it", "instance void [Etcd.Server] Etcd.Server.Raft.RaftNode::Commit()[Tier1]")]
    [InlineData("the gRPC library", "instance class [System.Runtime]System.Threading.Tasks.Task [Grpc.AspNetCore.Server] Grpc.AspNetCore.Server.Internal.Handler::Run()[Tier1]")]
    [InlineData("wake threads, and wait for work", "do_syscall_64", "__poll", "[unknown]")]
    [InlineData("wake threads, and wait for work", "schedule", "eventfd_read", "read", "[unknown]")]
    [InlineData("wake threads, and wait for work", "x2apic_send_IPI", "ksys_write", "write", "instance void [Etcd.Server] Etcd.Server.Api.Kv.KvService::Put()[Tier1]")]
    [InlineData("write and sync the log", "vfs_write", "ksys_pwrite64", "instance bool [Etcd.Server] Etcd.Server.Node.Log.LogWriter::WriteGroup()[Tier1]")]
    [InlineData("sockets: receive and send", "x2apic_send_IPI", "tcp_sendmsg_locked", "[unknown]")]
    [InlineData("sockets: receive and send", "ep_poll", "epoll_wait", "[unknown]")]
    [InlineData("the rest of .NET, and stacks without names", "[unknown]", "start_thread")]
    public void A_sample_counts_for_the_innermost_step(string step, params string[] frames)
    {
        string sample = $".NET TP Worker \n{string.Concat(frames.Select((frame, i) => $"\t          {i + 16:x} {frame}\n"))}\n";

        Dictionary<ServerStep, int> found = StackSampler.Count(new StringReader(sample + sample), TestContext.Current.CancellationToken);

        Assert.Equal((step, 2), Assert.Single(found.Select(pair => (pair.Key.Name, pair.Value))));
    }

    [Fact]
    public void No_samples_are_no_result()
    {
        Assert.Throws<SetupException>(() => StackSampler.Count(new StringReader(""), TestContext.Current.CancellationToken));
    }

    [Fact]
    public void The_compiler_is_a_step_of_its_own()
    {
        Assert.Equal(ServerStep.Compiler, ServerStep.Of(".NET Tiered Com", ["malloc"]));
    }

    [Fact]
    public void The_sync_of_a_checkpoint_counts_for_the_store()
    {
        Assert.Equal(ServerStep.Store, ServerStep.Of("etcd-store", ["fdatasync"]));
    }
}
