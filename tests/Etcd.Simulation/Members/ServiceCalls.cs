using System.Security.Cryptography;
using Etcd.Protocol.Errors;
using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.TestKit.Members;

namespace Etcd.Simulation.Members;

/// <summary>One process's requests to other members. They reach the services that the product serves on its peer port.</summary>
internal abstract class ServiceCalls : IPeerCalls
{
    private const int PieceBytes = 64 * 1024;

    public Task<long[]> RenewAsync(IReadOnlyList<string> leaderUrls, LeaseId[] leases, CancellationToken cancellation) =>
        AskAsync(leaderUrls, other => other.Services.RenewAsync(leases, CancellationToken.None), cancellation);

    public Task<PeerLease> LeaseTimeToLiveAsync(IReadOnlyList<string> leaderUrls, LeaseId lease, bool withKeys, CancellationToken cancellation) =>
        AskAsync(leaderUrls, async other => await other.Services.LeaseTimeToLiveAsync(lease, withKeys, CancellationToken.None), cancellation);

    public Task<IReadOnlyList<Member>> PromoteAsync(
        IReadOnlyList<string> leaderUrls, MemberId learner, string? token, CancellationToken cancellation) =>
        AskAsync(leaderUrls, async other => await other.Services.PromoteAsync(learner, token, CancellationToken.None), cancellation);

    public Task<PeerHash> HashKvAsync(IReadOnlyList<string> urls, long revision, CancellationToken cancellation) =>
        AskAsync(urls, async other => await other.Services.HashKvAsync(revision, CancellationToken.None), cancellation);

    public Task<PeerMembers> MembersAsync(IReadOnlyList<string> urls, CancellationToken cancellation) =>
        AskAsync(urls, other => Task.FromResult(new PeerMembers(other.ClusterId, other.Services.Members)), cancellation);

    public Task<PeerVersions> VersionAsync(IReadOnlyList<string> urls, CancellationToken cancellation) =>
        AskAsync(urls, other => Task.FromResult(new PeerVersions(other.Version, other.Services.ClusterVersion ?? "not_decided", null)), cancellation);

    public Task<bool> IsDowngradeEnabledAsync(IReadOnlyList<string> urls, CancellationToken cancellation) =>
        AskAsync(urls, async other => await other.Services.IsDowngradeEnabledAsync(CancellationToken.None), cancellation);

    public Task<FirstStartResponse> AskFirstStartAsync(IReadOnlyList<string> urls, FirstStartRequest question, CancellationToken cancellation) =>
        AskAsync(urls, async other => await Task.FromResult(other.Services.AnswerFirstStart(question)), cancellation);

    public Task<ReplacementResponse> ReplaceAsync(IReadOnlyList<string> urls, ReplacementRequest request, CancellationToken cancellation) =>
        AskAsync(urls, async other => await other.Services.ReplaceAsync(request, CancellationToken.None), cancellation);

    public Task PromoteReplacementAsync(IReadOnlyList<string> leaderUrls, MemberId learner, CancellationToken cancellation) =>
        AskAsync(leaderUrls, async other => await other.Services.PromoteReplacementAsync(learner, CancellationToken.None), cancellation);

    public async Task<PeerState> StateAsync(IReadOnlyList<string> urls, CancellationToken cancellation)
    {
        (LogIndex index, Term term, byte[] content) = await AskAsync(urls, ReadStateAsync, cancellation);
        var stream = new MemoryStream(content);
        return new PeerState(index, term, stream, stream) { Bytes = content.Length };
    }

    public Task HoldStateAsync(IReadOnlyList<string> urls, PreparedStateName name, long bytes, Func<Stream> open, CancellationToken cancellation)
    {
        byte[] content = new byte[bytes];
        using (Stream state = open())
            state.ReadExactly(content);

        return AskAsync(
            urls,
            async other =>
            {
                await other.Services.HoldStateAsync(name, bytes, PiecesAsync(content), CancellationToken.None);
                return true;
            },
            cancellation);
    }

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> PiecesAsync(byte[] content)
    {
        foreach (byte[] piece in content.Chunk(PieceBytes))
        {
            await Task.Yield();
            yield return piece;
        }
    }

    private static async Task<(LogIndex, Term, byte[])> ReadStateAsync(IProcess other)
    {
        using PeerStateSource state = await other.Services.StateAsync(CancellationToken.None);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var content = new MemoryStream();
        content.WriteByte(PeerState.KeepAliveMarker);
        content.WriteByte(PeerState.DataMarker);
        foreach (ReadOnlyMemory<byte> piece in state.Chunks)
        {
            hash.AppendData(piece.Span);
            content.Write(piece.Span);
        }

        content.Write(hash.GetHashAndReset());
        return (state.Index, state.Term, content.ToArray());
    }

    /// <summary>Carries a request to the process at a URL, and its response back.</summary>
    protected abstract Task<T> AskAsync<T>(IReadOnlyList<string> urls, Func<IProcess, Task<T>> serve, CancellationToken cancellation);

    protected static async Task AnswerAsync<T>(IProcess other, Func<IProcess, Task<T>> serve, Action<Action<TaskCompletionSource<T>>> send)
    {
        try
        {
            T result = await serve(other);
            send(asked => asked.TrySetResult(result));
        }
        catch (EtcdErrorException e)
        {
            send(asked => asked.TryFail(Refusal(e.Error)));
        }
        catch (ReplacementException e)
        {
            send(asked => asked.TryFail(new ReplacementException(e.Message, e.IsFinal)));
        }
        catch (RestoreException e)
        {
            send(asked => asked.TryFail(new RestoreException(e.Why, e.Message)));
        }
        catch (FileSystemException e)
        {
            send(asked => asked.TryFail(new PeerCallException(e.Message)));
        }
    }

    /// <summary>Only these refusals have an HTTP status of their own; the asking member sees any other as a failed request.</summary>
    private static Exception Refusal(EtcdError error) =>
        error == EtcdErrors.Compacted || error == EtcdErrors.FutureRevision || error == EtcdErrors.LeaseNotFound || error == EtcdErrors.Timeout
        || error == EtcdErrors.MemberNotFound || error == EtcdErrors.MemberNotLearner || error == EtcdErrors.LearnerNotReady
            ? error.ToException()
            : new PeerCallException(error.Text);
}
