using Etcd.Server.Primitives;

namespace Etcd.Server.Node.Apply;

/// <summary>
/// Whether this member is the primary lessor, which runs the lease timers. The owner of raft decides; the applying thread
/// starts and stops the timers, because that visits every lease. So the lease manager may lag, and only <see cref="PrimaryTerm"/>
/// says whether its timers are valid.
/// </summary>
internal sealed class LeaseRole(NodeDependencies dependencies)
{
    // Compared by reference: a role that is lost and regained in one term restarts the timers too.
    private volatile Tenure? _wanted;
    private volatile Tenure? _current;

    /// <summary>The term in which this member leads and runs the lease timers; zero if it does not. Any thread.</summary>
    public Term PrimaryTerm => _current is { } current && current == _wanted ? current.Term : default;

    /// <summary>Whether <see cref="Run"/> has work. Any thread.</summary>
    public bool IsDue => _current != _wanted;

    /// <summary>Owner only.</summary>
    /// <param name="term">
    /// The term in which to run the timers; zero to stop them, which <see cref="PrimaryTerm"/> shows immediately.
    /// </param>
    public void Set(Term term)
    {
        _wanted = term == default ? null : new Tenure(term);
        dependencies.Events.OnApplyWork();
    }

    /// <summary>Applying thread only.</summary>
    /// <returns>Whether the role has changed.</returns>
    public bool Run()
    {
        Tenure? wanted = _wanted;
        if (wanted == _current)
            return false;

        if (_current is not null)
            dependencies.Leases.Demote();

        if (wanted is not null)
            dependencies.Leases.Promote(dependencies.Options.ElectionTimeout);

        _current = wanted;
        return true;
    }

    private sealed class Tenure(Term term)
    {
        public Term Term { get; } = term;
    }
}
