namespace Etcd.Server.Peers;

/// <summary>Whether another member is reachable, and since when. Any thread.</summary>
internal sealed class PeerStatus(TimeProvider clock)
{
    private readonly Lock _gate = new();
    private long? _since;

    /// <summary>How long it has been reachable without interruption; null if it is not.</summary>
    public TimeSpan? ActiveFor
    {
        get
        {
            lock (_gate)
                return _since is long since ? clock.GetElapsedTime(since) : null;
        }
    }

    /// <summary>Marks it as reachable. Returns whether that is a change.</summary>
    public bool Activate()
    {
        lock (_gate)
        {
            if (_since is not null)
                return false;

            _since = clock.GetTimestamp();
            return true;
        }
    }

    /// <summary>Marks it as unreachable. Returns whether that is a change.</summary>
    public bool Deactivate()
    {
        lock (_gate)
        {
            bool was = _since is not null;
            _since = null;
            return was;
        }
    }
}

/// <summary>Picks which of a member's URLs to use: the first until it fails, then the next, round-robin. Any thread.</summary>
internal sealed class UrlPicker(IReadOnlyList<string> urls)
{
    private readonly Lock _gate = new();
    private IReadOnlyList<string> _urls = urls;
    private int _picked;

    /// <summary>The URL to use now.</summary>
    public string Pick()
    {
        lock (_gate)
            return _urls[_picked];
    }

    /// <summary>All URLs, starting with the one to use now.</summary>
    public IReadOnlyList<string> All()
    {
        lock (_gate)
            return [.. _urls.Skip(_picked), .. _urls.Take(_picked)];
    }

    /// <summary>Reports that a URL did not answer. No effect if another is in use by now.</summary>
    public void Unreachable(string url)
    {
        lock (_gate)
        {
            if (_urls[_picked] == url)
                _picked = (_picked + 1) % _urls.Count;
        }
    }

    /// <summary>Replaces the URLs. Returns whether they changed.</summary>
    public bool Update(IReadOnlyList<string> urls)
    {
        lock (_gate)
        {
            if (_urls.SequenceEqual(urls))
                return false;

            _urls = urls;
            _picked = 0;
            return true;
        }
    }
}
