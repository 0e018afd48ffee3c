namespace Aspire.Hosting.Start;

/// <summary>
/// Isolates an application's clusters from everything that they would share with another run. Registered only by UseTemporaryEtcd.
/// </summary>
internal sealed class TemporaryClusters(DistributedApplicationModel model)
{
    /// <summary>Call it before ports and folders are assigned.</summary>
    public void Detach()
    {
        foreach (EtcdClusterResource cluster in model.Resources.OfType<EtcdClusterResource>())
        {
            cluster.IsTemporary = true;
            cluster.DataDirectory = null;
            cluster.PortBase = null;
            cluster.Archive = null;
            // The services would write to the cluster that it names.
            foreach (ConnectionStringRedirectAnnotation redirect in cluster.Annotations.OfType<ConnectionStringRedirectAnnotation>().ToArray())
                cluster.Annotations.Remove(redirect);
        }

        FreeBrowserPorts(model);
    }

    /// <summary>Aspire's test host and its isolated mode randomize only the ports of proxied endpoints.</summary>
    public static void FreeBrowserPorts(DistributedApplicationModel model)
    {
        IEnumerable<EtcdBrowserResource> browsers = model.Resources.OfType<EtcdBrowserResource>();
        foreach (EndpointAnnotation endpoint in browsers.SelectMany(static b => b.Annotations.OfType<EndpointAnnotation>()))
            (endpoint.Port, endpoint.TargetPort) = (null, null);
    }
}
