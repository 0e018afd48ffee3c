namespace Aspire.Hosting.Start;

/// <summary>
/// The directories that this application's clusters use. They are released when the members have stopped, or with the application.
/// </summary>
internal sealed class ClusterFolders : IDisposable
{
    private readonly Dictionary<EtcdClusterResource, ClusterFolder> _folders = [];
    private bool _isDisposed;

    public ClusterFolder this[EtcdClusterResource cluster]
    {
        get
        {
            lock (_folders)
                return _folders[cluster];
        }
    }

    public void Add(EtcdClusterResource cluster, ClusterFolder folder)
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
            foreach (ClusterFolder folder in _folders.Values)
                folder.Dispose();

            _folders.Clear();
        }
    }
}
