using Etcd.Protocol.Restorepb;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Primitives;

namespace Etcd.Simulation.Checkers;

/// <summary>
/// What restores into the running cluster must do. A preparation ends the one before, and so does a new member; a switch counts only for the state that is
/// prepared, and only once.
/// </summary>
/// <param name="keys">The keys and leases.</param>
/// <param name="restored">Called after each restore that replaces the leases.</param>
internal sealed class RestoreModel(KvModel keys, Action restored)
{
    private readonly Dictionary<string, ModelState> _saved = [];
    private readonly Dictionary<ulong, Outcome> _switches = [];

    /// <summary>The state that the cluster can switch to; zero if there is none.</summary>
    public ulong Prepared { get; private set; }

    /// <summary>How many states were restored.</summary>
    public int Count => _switches.Count;

    /// <summary>Records what is in a snapshot.</summary>
    public void OnSaved(string sha256, ModelState state) => _saved[sha256] = state;

    /// <summary>A member was added.</summary>
    public void OnJoined() => Prepared = 0;

    public void Apply(in CommandReader command, LogIndex index)
    {
        if (command.Field == CommandFields.PrepareState)
        {
            Prepared = index.Value;
            return;
        }

        PreparedStateName name = RestoreCommands.Read(command.Payload.Span);
        if (name.Id.Value != Prepared || Prepared == 0)
            return;

        Prepared = 0;
        if (command.Field == CommandFields.WithdrawState)
            return;

        ModelState saved = _saved[name.Sha256];
        long replaced = keys.Revision;
        ModelVersion[] then = [.. keys.Range("", "\0", saved.Revision)];
        var report = new LeaseReport();
        if (command.Field == CommandFields.SwitchKeepingLeases)
        {
            report = RestoreKeepingLeases(then, saved);
        }
        else
        {
            keys.Restore(then, saved.Leases);
            restored();
        }

        _switches.Add(name.Id.Value, new Outcome(keys.Revision, replaced, report));
    }

    /// <summary>Checks what the client of a switch is told.</summary>
    public void OnSwitched(ulong id, SwitchedState switched)
    {
        var answer = new Outcome(switched.Revision, switched.ReplacedRevision, LeaseReport.Parser.ParseFrom(switched.LeaseReport.Span));
        if (!_switches.TryGetValue(id, out Outcome made) || made != answer)
            throw new SimulationFailure("restore", $"the switch to {id} was answered with {answer}, not {made}");
    }

    /// <summary>Checks that a switch was refused because it was too late.</summary>
    public void OnRefused(ulong id)
    {
        if (Prepared == id)
            throw new SimulationFailure("restore", $"the switch to {id} was refused, although the state is prepared");
    }

    private static LeasedKeys Summary(int leases, ModelVersion[] versions) =>
        new() { Leases = leases, Keys = versions.Length, FirstKeys = { versions.Take(100).Select(static version => version.Message.Key) } };

    private LeaseReport RestoreKeepingLeases(ModelVersion[] then, ModelState saved)
    {
        ModelVersion[] kept = [.. keys.Live.Where(static version => version.Lease != 0)];
        ModelVersion[] others = [.. then.ExceptBy(kept.Select(static version => version.Key), static version => version.Key)];
        keys.Restore([.. kept, .. others.Where(static version => version.Lease == 0)], keys.Leases);
        return new LeaseReport
        {
            Kept = Summary(keys.Leases.Count, kept),
            Omitted = Summary(saved.Leases.Except(keys.Leases).Count, [.. others.Where(static version => version.Lease != 0)]),
        };
    }

    private readonly record struct Outcome(long Revision, long ReplacedRevision, LeaseReport Report);
}
