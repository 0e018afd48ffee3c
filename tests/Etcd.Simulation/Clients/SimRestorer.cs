using System.Security.Cryptography;
using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage.Disk;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Clients;

/// <summary>
/// An operator who saves the cluster's state now and then, and brings the running cluster back to a saved one. Preparations are given up, left alone and
/// overtaken by others at times.
/// </summary>
internal sealed class SimRestorer(SimCluster cluster, SimRandom random)
{
    private const int SnapshotsMax = 4;
    private const int PieceBytes = 4096;

    private readonly List<byte[]> _saved = [];

    /// <summary>Whether to do nothing but restore, without mistakes.</summary>
    public bool Insists { get; set; }

    public void Start()
    {
        if (cluster.Options.RestoreRate > 0)
            Think();
    }

    private void Think()
    {
        double pause = Insists ? 0.5 : -Math.Log(1 - random.NextDouble()) / cluster.Options.RestoreRate;
        cluster.Scheduler.After((long)(pause * Scheduler.Second), () =>
        {
            if (!cluster.IsHealing || Insists)
                Act();

            Think();
        });
    }

    private void Act()
    {
        if (Pick() is not { } simMemberProcess)
            return;

        if (_saved.Count == 0 || random.Chance(0.3))
            Ask(simMemberProcess, "saves the state", () => SaveAsync(simMemberProcess), static _ => { });
        else
            Prepare(simMemberProcess, random.Pick(_saved));
    }

    private SimMemberProcess? Pick()
    {
        SimMemberProcess[] serving = [.. cluster.Machines.Where(m => m.SimMemberProcess is { IsServing: true } && cluster.Membership.IsMember(m.Id)).Select(static m => m.SimMemberProcess!)];
        return serving.Length == 0 ? null : random.Pick(serving);
    }

    private async Task<bool> SaveAsync(SimMemberProcess simMemberProcess)
    {
        using StateExport state = (await simMemberProcess.Api.Member.ExportAsync()).WithLeaseTtlsReset();
        var database = new MemoryStream();
        state.WriteTo(database);
        byte[] hash = SHA256.HashData(database.ToArray());
        cluster.History.Restores.OnSaved(Convert.ToHexStringLower(hash), cluster.History.StateAt(state.Index.Value));
        if (_saved.Count == SnapshotsMax)
            _saved.RemoveAt(0);

        _saved.Add([.. database.ToArray(), .. hash]);
        return true;
    }

    private void Prepare(SimMemberProcess simMemberProcess, byte[] snapshot)
    {
        var patience = new CancellationTokenSource();
        if (!Insists && random.Chance(0.2))
            cluster.Scheduler.After(random.LogUniform(Scheduler.Millisecond, 2 * Scheduler.Second), patience.Cancel);

        Ask(
            simMemberProcess,
            $"prepares a snapshot of {snapshot.Length} bytes",
            () => simMemberProcess.Api.Member.Api.LiveRestores.PrepareAsync(PiecesAsync(snapshot), random.Chance(0.5) ? snapshot.Length : 0, patience.Token),
            prepared => cluster.Scheduler.After(
                random.LogUniform(Scheduler.Millisecond, Insists ? 2 * Scheduler.Millisecond : Scheduler.Second), () => Use(prepared.Id)));
    }

    private void Use(ulong id)
    {
        if (Pick() is not { } simMemberProcess)
            return;

        int choice = Insists ? 0 : random.Next(10);
        if (choice < 7)
        {
            bool keepsLeases = random.Chance(0.5);
            Ask(
                simMemberProcess,
                $"switches to {id}{(keepsLeases ? ", keeping leases" : "")}",
                () => keepsLeases
                    ? simMemberProcess.Api.Member.Api.LiveRestores.SwitchKeepingLeasesAsync(id, CancellationToken.None)
                    : simMemberProcess.Api.Member.Api.LiveRestores.SwitchAsync(id, CancellationToken.None),
                switched => cluster.History.Restores.OnSwitched(id, switched),
                () => cluster.History.Restores.OnRefused(id));
        }
        else if (choice == 7)
        {
            Ask(simMemberProcess, $"discards {id}", async () =>
            {
                await simMemberProcess.Api.Member.Api.LiveRestores.DiscardAsync(id, CancellationToken.None);
                return true;
            }, static _ => { });
        }
    }

    private void Ask<T>(SimMemberProcess simMemberProcess, string what, Func<Task<T>> ask, Action<T> then, Action? notFound = null) => simMemberProcess.Machine.Do(simMemberProcess, () =>
    {
        if (cluster.Trace.IsOn)
            cluster.Trace.Say("restorer", $"{what} at {simMemberProcess.Machine.Name}");

        simMemberProcess.Pending.Add(new Question<T>(cluster, what, ask(), then, notFound));
    });

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> PiecesAsync(byte[] snapshot)
    {
        foreach (byte[] piece in snapshot.Chunk(PieceBytes))
        {
            await Task.Yield();
            yield return piece;
        }
    }

    private sealed class Question<T>(SimCluster cluster, string what, Task<T> answer, Action<T> then, Action? notFound) : ClientRequest
    {
        public override bool IsOver()
        {
            if (!answer.IsCompleted)
                return false;

            Exception? failure = answer.Exception?.GetBaseException();
            if (cluster.Trace.IsOn)
                cluster.Trace.Say("restorer", $"{what}: {failure?.Message ?? "done"}");

            if (answer.IsCompletedSuccessfully)
                then(answer.Result);
            else if (failure is RestoreException { Why: RestoreRefusal.NotFound })
                notFound?.Invoke();
            else if (failure is RestoreException { Why: RestoreRefusal.Damaged })
                throw new SimulationFailure("restore", $"a whole snapshot was refused: {failure.Message}", failure);
            else if (failure is not (null or RestoreException or EtcdErrorException or OperationCanceledException or StoreException))
                throw new SimulationFailure("restore", $"the operator {what}: an exception that is no answer", failure);

            return true;
        }

        public override void Lost()
        {
        }
    }
}
