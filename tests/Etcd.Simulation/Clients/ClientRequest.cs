using Etcd.Protocol.Errors;
using Etcd.Simulation.Checkers;

namespace Etcd.Simulation.Clients;

/// <summary>A request that waits for a member's answer. The member's process checks it after each of its steps.</summary>
internal abstract class ClientRequest
{
    /// <summary>The error in the member's response; null before the response, and after a success.</summary>
    public EtcdError? Error { get; protected set; }

    /// <summary>Whether it has completed; if so, the client continues.</summary>
    public abstract bool IsOver();

    /// <summary>The member's process has ended.</summary>
    public abstract void Lost();

    /// <summary>The error with which a call has failed. Any other exception is a violation.</summary>
    protected static EtcdError ErrorOf(Task failed, Requester client) =>
        (failed.Exception?.GetBaseException() as EtcdErrorException)?.Error
        ?? throw new SimulationFailure("answer", $"{client.Name}: an exception that is no answer", failed.Exception);
}
