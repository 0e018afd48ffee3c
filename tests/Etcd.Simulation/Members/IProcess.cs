using Etcd.Server.Peers;

namespace Etcd.Simulation.Members;

/// <summary>A simulated process, as its timers, its continuations and its peers' requests see it.</summary>
internal interface IProcess
{
    /// <summary>Answers the requests of other members.</summary>
    IPeerServices Services { get; }

    string Version { get; }

    ulong ClusterId { get; }

    /// <summary>Runs work in the process, unless it has ended.</summary>
    void Do(Action work);

    /// <inheritdoc cref="Do"/>
    void DoAfter(long delay, Action work);
}
