namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>Can forbid a new cluster although all members are empty, because its data is still somewhere else.</summary>
internal interface IFoundingGuard
{
    /// <summary>Whether a new cluster may be founded. Once true, it stays so. Any thread.</summary>
    bool Allows { get; }

    /// <summary>Why not, and what an operator can do.</summary>
    string Advice { get; }

    /// <summary>Called in each round in which no member has data. Does not block.</summary>
    /// <param name="leads">Whether all members would found the same cluster, and this one is the first of them by name.</param>
    void Check(bool leads);
}
