using System.Buffers;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Primitives;
using Etcd.Server.Watch;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Clients;

/// <summary>One watch stream to one member. It ends with the member's process, or when the client closes it.</summary>
internal sealed class WatchCall(SimWatcher client, SimMemberProcess simMemberProcess) : ClientRequest, IWatchOutput
{
    // At most so many responses are read at once, so that others wait and can overtake them.
    private const int ResponsesMax = 8;

    private readonly SimCluster _cluster = client.Cluster;
    private readonly Queue<(WatchChecker Watch, long NotBefore)> _asked = [];
    private readonly Dictionary<long, WatchChecker> _byId = [];
    private readonly ArrayBufferWriter<byte> _bytes = new();
    private WatchStream? _stream;
    private bool _reads;
    private bool _isOver;

    /// <summary>Whether the member has opened the stream; a paused one does so later.</summary>
    public bool IsOpen => _stream is not null;

    public MemberId Member => simMemberProcess.Machine.Id;

    public void Open()
    {
        _stream = simMemberProcess.Api.OpenStream(this);
        foreach (WatchChecker watch in client.Watches.ToArray())
        {
            if (!_isOver)
                Create(watch);
        }
    }

    /// <summary>Does something in the member's process, if the stream is still open then.</summary>
    public void Do(Action what) => simMemberProcess.Machine.Do(simMemberProcess, () =>
    {
        if (!_isOver)
            what();
    });

    public void Create(WatchChecker watch)
    {
        WatchCreateRequest request = watch.Request;
        var call = new ApiCall(client.Name, client.Call.Token is null ? null : client.User, simMemberProcess.Machine.Id.Value, simMemberProcess.Applied, simMemberProcess.Applied);
        ValueTask<EtcdError?> checking = simMemberProcess.Api.RefuseWatchAsync(request, client.Call);
        if (!checking.IsCompletedSuccessfully)
        {
            // The member waits for the entry that made the token, or cannot serve. The client tries again on its next stream.
            Close();
            return;
        }

        EtcdError? refusal = checking.Result;
        _cluster.Api.OnWatch(call, request, refusal);
        if (refusal is not null)
        {
            _cluster.History.Count(refusal);
            client.MustSignIn = client.User is not null && (refusal == EtcdErrors.InvalidAuthToken || refusal == EtcdErrors.UserEmpty);
            // Once the clients stop, nobody adds a deleted user again, so do not wait for the sign-in.
            if (!client.MustSignIn || !_cluster.ClientsRun)
                client.Watches.Remove(watch);

            if (client.MustSignIn)
                Close();

            return;
        }

        Say($"watches {request}");
        _asked.Enqueue((watch, simMemberProcess.ShownRevision));
        _stream!.Create(new WatchCreate(
            request.WatchId,
            request.Key.Memory,
            request.RangeEnd.Memory,
            request.StartRevision,
            request.Filters.Aggregate(WatchFilters.None, static (filters, filter) =>
                filters | (filter == WatchCreateRequest.Types.FilterType.Noput ? WatchFilters.NoPut : WatchFilters.NoDelete)),
            request.PrevKv,
            request.ProgressNotify,
            request.Fragment));
        _stream.Submit();
    }

    public void Cancel(WatchChecker watch)
    {
        watch.OnCancel();
        foreach (long id in _byId.Where(entry => entry.Value == watch).Select(static entry => entry.Key))
            _stream!.Cancel(id);

        _stream!.Submit();
    }

    public void AskForProgress()
    {
        _stream!.RequestProgress();
        _stream.Submit();
    }

    /// <summary>The client ends the call.</summary>
    public void Close()
    {
        _stream!.Close();
        Lost();
    }

    public override bool IsOver() => _isOver;

    public override void Lost()
    {
        if (_isOver)
            return;

        Say("has lost its stream");
        _isOver = true;
        client.OnBreak();
    }

    /// <summary>Schedules the client's next read. The caller is in the middle of the hub's step.</summary>
    public void OnAvailable()
    {
        if (_reads || _isOver)
            return;

        _reads = true;
        simMemberProcess.Machine.DoAfter(simMemberProcess, client.ReadDelay(), Read);
    }

    private void Read()
    {
        _reads = false;
        if (_isOver)
            return;

        var responses = new List<WatchResponse>();
        while (responses.Count < ResponsesMax && _stream!.TryTake(out WatchBatch? batch))
            responses.Add(Decode(batch));

        if (responses.Count == ResponsesMax)
            OnAvailable();

        _cluster.Mutation.Send(responses);
        foreach (WatchResponse response in responses)
        {
            if (!_isOver)
                Take(response);
        }
    }

    private WatchResponse Decode(WatchBatch batch)
    {
        _bytes.ResetWrittenCount();
        batch.WriteTo(_bytes, new WatchHeader(SimCluster.ClusterId, simMemberProcess.Machine.Id.Value, simMemberProcess.Raft.Term.Value));
        return WatchResponse.Parser.ParseFrom(_bytes.WrittenSpan);
    }

    private void Take(WatchResponse response)
    {
        _cluster.Trace.Mix(17, simMemberProcess.Machine.Id.Value, (ulong)response.Header.Revision, (ulong)response.Events.Count);
        if (_cluster.Trace.IsOn)
            Say($"hears {response}");

        client.Events += response.Events.Count;
        if (response is { Created: true, Canceled: true } && response.CancelReason == EtcdErrors.TooManyRequests.Text && _cluster.Options.HeapBytesMin > 0)
        {
            client.Watches.Remove(_asked.Dequeue().Watch);
        }
        else if (response.Created)
        {
            (WatchChecker watch, long notBefore) = _asked.Dequeue();
            _byId.Add(response.WatchId, watch);
            watch.OnResponse(response, notBefore);
        }
        else if (response.WatchId == WatchHub.NoWatchId)
        {
            foreach (WatchChecker watch in _byId.Values.Where(static watch => watch is { IsCreated: true, IsOver: false }))
                watch.OnResponse(response);
        }
        else if (_byId.TryGetValue(response.WatchId, out WatchChecker? watch))
        {
            watch.OnResponse(response);
            if (response.Canceled && !watch.IsEnding)
            {
                client.Compactions++;
                _byId.Remove(response.WatchId);
                Create(watch);
            }
        }
    }

    private void Say(string what)
    {
        if (_cluster.Trace.IsOn)
            _cluster.Trace.Say(client.Name, $"{what} ({simMemberProcess.Machine.Name})");
    }
}
