using System.Diagnostics;

namespace Etcd.Bench.Compare;

/// <summary>The environment in which a member's process runs.</summary>
internal interface IMemberHost
{
    /// <summary>The IP address at which the other members reach it.</summary>
    string PeerAddress { get; }

    /// <summary>Starts the server, and appends its output to the log file.</summary>
    Process Start(string executable, IReadOnlyList<string> flags, string logFile);
}
