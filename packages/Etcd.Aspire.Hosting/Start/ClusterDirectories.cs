namespace Aspire.Hosting.Start;

/// <summary>
/// The directories that this application's clusters use. They are released when the members have stopped, or with the application.
/// </summary>
internal sealed class ClusterDirectories : IDisposable
{
    private readonly Dictionary<EtcdClusterResource, ClusterDirectory> _folders = [];
    private bool _isDisposed;

    public ClusterDirectory this[EtcdClusterResource cluster]
    {
        get
        {
            lock (_folders)
                return _folders[cluster];
        }
    }

    public void Add(EtcdClusterResource cluster, ClusterDirectory folder)
    {
        lock (_folders)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _folders.Add(cluster, folder);
        }
    }

    public void Dispose()
    {
        lock (_folders)
        {
            _isDisposed = true;
            foreach (ClusterDirectory folder in _folders.Values)
                folder.Dispose();

            _folders.Clear();
        }
    }
}
