using Etcd.Server.Peers;

namespace Etcd.Simulation.Members;

/// <summary>A process on a machine: a member (<see cref="SimMemberProcess"/>), or what asks the others before there is one (<see cref="FirstStartProcess"/>).</summary>
internal abstract class SimProcess(Machine machine) : IProcess
{
    public Machine Machine { get; } = machine;

    public abstract IPeerServices Services { get; }

    public virtual string Version => "";

    public ulong ClusterId => SimCluster.ClusterId;

    /// <summary>The error that stopped the process; null while it works.</summary>
    public virtual Exception? Failure => null;

    /// <summary>Whether it has learned that its member was removed.</summary>
    public virtual bool IsRemoved => false;

    /// <summary>Called when the process ends.</summary>
    public List<Action> WhenEnded { get; } = [];

    public void Do(Action work) => Machine.Do(this, work);

    public void DoAfter(long delay, Action work) => Machine.DoAfter(this, delay, work);

    /// <summary>Called after each step.</summary>
    public virtual void LookAfterStep()
    {
    }

    /// <summary>Ends the process.</summary>
    public virtual void End()
    {
        foreach (Action ended in WhenEnded.ToArray())
            ended();
    }
}
