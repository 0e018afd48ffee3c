namespace Aspire.Hosting.Publish;

/// <summary>Finds the volumes of a published cluster that its target will lose, or that members cannot use there.</summary>
internal static class StorageWarnings
{
    private const string BindData =
        "Call ConfigureMembers(m => m.WithPersistentVolume(kubernetes.AddPersistentVolume($\"{m.Resource.Name}-data\"))).";

    private const string UnfitForContainerApps = "Azure Container Apps is unsuitable for members: its volumes are SMB shares, and an update runs "
        + "the old and the new replica of a member at once.";

    private const string UseChart = "Install the Helm chart (deploy/chart) on Kubernetes instead, and refer to it with AddConnectionString.";

    public static IEnumerable<string> Of(IResourceBuilder<EtcdClusterResource> cluster)
    {
        PublishTarget[] targets = [.. cluster.Resource.Members.Select(m => PublishTarget.Of(cluster.ApplicationBuilder.CreateResourceBuilder(m)))];
        bool isOwnServer = cluster.Resource.PublishedServer is not null;
        return Data(targets, isOwnServer).Concat(Archive(targets)).Concat(Certificates(targets, isOwnServer));
    }

    private static IEnumerable<string> Data(PublishTarget[] targets, bool isOwnServer)
    {
        if (targets.Any(static t => t.IsContainerApps))
        {
            string probe = isOwnServer ? "It also refuses the startup probe's threshold of 300. " : "";
            yield return $"DATA LOSS: {UnfitForContainerApps} {probe}{UseChart}";
        }

        string path = isOwnServer ? PublishedServer.DataVolumePath : PublishedMember.EtcdDataDirectory;
        if (Volumes(targets, path, static (t, volume) => t.IsKubernetes && !t.Persists(volume)) is { } lost)
        {
            yield return $"DATA LOSS: no persistent volume backs {lost}. On Kubernetes' default emptyDir, every update deletes all data. "
                + (isOwnServer ? BindData : "Set the environment's DefaultStorageType to \"pvc\".");
        }

        if (Volumes(targets, path, static (t, volume) => !t.IsKubernetes && !t.IsContainerApps && !t.Persists(volume)) is { } unknown)
        {
            yield return $"DATA LOSS unless your deployment puts {unknown} on persistent disks and never runs a member twice. "
                + $"Publishing cannot ensure that for this target. {UnfitForContainerApps} {UseChart}";
        }

        // etcd's image runs as root.
        if (isOwnServer && Volumes(targets, path, static (t, volume) => t.IsKubernetes && t.Persists(volume) && !t.SetsFsGroup) is { } denied)
        {
            yield return $"Members CANNOT START on the claims for {denied}: DefaultStorageType \"pvc\" sets no fsGroup, so user 65532 cannot "
                + "write to them. Set the pod's SecurityContext.FsGroup in PublishAsKubernetesService, unless you have. "
                + $"A new cluster can bind volumes instead. {BindData}";
        }
    }

    private static IEnumerable<string> Archive(PublishTarget[] targets)
    {
        if (targets[0].Member.Parent.Archive is not { IsS3: false })
            yield break;

        const string path = PublishedServer.ArchiveVolumePath;
        if (Volumes(targets, path, static (t, volume) => t.IsKubernetes && !t.IsBound(volume)) is { } separate)
        {
            yield return $"WithArchive CANNOT WORK with a directory: Kubernetes gives each member its own {separate}, so there will be NO BACKUP. "
                + "Use s3://bucket/prefix, or bind one ReadWriteMany volume of that name to all members with WithPersistentVolume.";
        }
        else if (Volumes(targets, path, static (_, _) => true) is { } shared)
        {
            yield return $"WithArchive writes to the volume {shared}. It is a backup only if all members share it and it outlives their disks. "
                + "Prefer s3://bucket/prefix.";
        }
    }

    private static IEnumerable<string> Certificates(PublishTarget[] targets, bool isOwnServer)
    {
        if (!targets[0].Member.Parent.HasCertificateVolume)
            yield break;

        const string path = PublishedMember.CertificateDirectory;
        const string trust = "Clients must trust their CA. Development certificates are not published.";
        string files = isOwnServer ? "member.crt and member.key" : "ca.crt, member.crt and member.key";
        if (Volumes(targets, path, static (t, volume) => t.IsKubernetes && !t.IsBound(volume)) is { } empty)
        {
            yield return $"WithTls CANNOT WORK with the volume {empty}: Kubernetes creates it empty, so members will not start. In "
                + $"PublishAsKubernetesService, replace it with a Secret that has {files}, unless you have. {trust}";
        }
        else
        {
            yield return $"WithTls needs {files} in the volume {Volumes(targets, path, static (_, _) => true)}. {trust}";
        }
    }

    /// <summary>The names of the matching volumes at this path; null if there are none.</summary>
    private static string? Volumes(PublishTarget[] targets, string path, Func<PublishTarget, string, bool> matches)
    {
        string[] names =
        [
            .. from target in targets
               let volume = target.Member.MountAt(path)?.Source
               where volume is not null && matches(target, volume)
               select volume,
        ];
        return names.Length == 0 ? null : string.Join(", ", names.Distinct());
    }
}
