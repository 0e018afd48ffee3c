using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;
using Google.Protobuf;

namespace Etcd.Simulation.Clients;

/// <summary>Sends one request at a time. After a timeout it gives up, and the outcome stays unknown.</summary>
internal abstract class Requester(SimCluster cluster, string name, SimRandom random)
{
    private ClientRequest? _current;
    private int _signIns;

    public SimCluster Cluster { get; } = cluster;

    public string Name { get; } = name;

    /// <summary>The circumstances of its next calls. Those under way keep theirs.</summary>
    public CallContext Call { get; set; } = new(null);

    /// <summary>The user whose rights it has after signing in; null for nobody.</summary>
    public string? User { get; protected init; }

    /// <summary>Whether a member has refused it for lack of a valid token.</summary>
    public bool MustSignIn { get; set; }

    public long Answered { get; set; }

    protected SimRandom Random { get; } = random;

    /// <summary>Ends the request for the client, whether it was answered or not.</summary>
    public virtual void End(ClientRequest request)
    {
        if (ReferenceEquals(_current, request))
        {
            _current = null;
            Think();
        }
    }

    /// <summary>Prepares the next request.</summary>
    protected abstract void Think();

    /// <summary>Hands a request to a member, without a timeout.</summary>
    protected static void Submit(SimMemberProcess simMemberProcess, ClientRequest request, Action send) => simMemberProcess.Machine.Do(simMemberProcess, () =>
    {
        send();
        simMemberProcess.Pending.Add(request);
    });

    protected void Begin(SimMemberProcess simMemberProcess, ClientRequest request, Action send)
    {
        _current = request;
        Submit(simMemberProcess, request, send);
        Cluster.Scheduler.After(Random.LogUniform(200 * Scheduler.Millisecond, 6 * Scheduler.Second), () => End(request));
    }

    /// <summary>Sends a command.</summary>
    protected void Send(SimMemberProcess simMemberProcess, RaftCommandKind kind, IMessage what) => Send(new CommandRequest(this, simMemberProcess, kind, what));

    /// <summary>Sends a command, and sometimes cancels it later.</summary>
    protected void Send(ProposedRequest request)
    {
        SimMemberProcess simMemberProcess = request.SimMemberProcess;
        Begin(simMemberProcess, request, request.Send);
        if (Random.Chance(Cluster.Options.CancelShare))
            simMemberProcess.Machine.DoAfter(simMemberProcess, Random.LogUniform(Scheduler.Millisecond, 2 * Scheduler.Second), request.Cancel);
    }

    /// <summary>Signs in if the members want that.</summary>
    /// <returns>Whether that is the next request.</returns>
    protected bool SignIn(SimMemberProcess simMemberProcess)
    {
        if (!MustSignIn || User is null)
            return false;

        // A member would draw these letters from the system's random numbers, not from the seed.
        string prefix = string.Create(16, Fnv.Of(Encoding.UTF8.GetBytes(Name), Fnv.Of((ulong)++_signIns, Fnv.Start)), static (letters, hash) =>
        {
            for (int i = 0; i < letters.Length; i++)
                letters[i] = (char)('a' + (int)((hash >> (4 * i)) & 15));
        });
        Send(simMemberProcess, RaftCommandKind.Authenticate, new InternalAuthenticateRequest { Name = User, SimpleToken = prefix });
        return true;
    }
}
