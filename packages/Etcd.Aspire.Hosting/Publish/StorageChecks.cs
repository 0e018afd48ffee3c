using System.Text.RegularExpressions;

namespace Aspire.Hosting.Publish;

/// <summary>Finds the volumes of published containers that their target will lose, or that members cannot use there.</summary>
internal static partial class StorageChecks
{
    private const string UnfitForContainerApps = "Azure Container Apps is unsuitable for members: its volumes are SMB shares, and an update runs "
        + "the old and the new replica of a member at once. Use PublishAsEtcdChart on Kubernetes instead.";

    [GeneratedRegex(@"^--?(data|wal)-dir[=\n](?<path>.+)$", RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex DirectoryFlag { get; }

    public static IEnumerable<string> Refusals(IResourceBuilder<EtcdClusterResource> cluster)
    {
        PublishTarget[] targets = PublishTarget.AllOf(cluster);
        if (targets.Any(static t => t.IsContainerApps))
        {
            yield return $"{UnfitForContainerApps} If the cluster is deployed, {PublishChecks.MoveData}";
        }
        else if (Volumes(targets, PublishedServer.DataVolumePath, static (t, volume) => !t.IsKubernetes && !t.Persists(volume)) is { } unknown)
        {
            yield return $"Publishing does not know this target. If it keeps {unknown} on persistent disks, and never runs a member twice, "
                + $"call PublishWithPersistentVolumes(). That does not hold for azd. {UnfitForContainerApps}";
        }

        if (Volumes(targets, PublishedServer.DataVolumePath, static (t, volume) => t.IsKubernetes && !t.Persists(volume)) is { } lost)
        {
            yield return $"No persistent volume backs {lost}. On Kubernetes' default emptyDir, every update deletes all data. Use PublishAsEtcdChart, "
                + "or call ConfigureMembers(m => m.WithPersistentVolume(kubernetes.AddPersistentVolume($\"{m.Resource.Name.ToLowerInvariant()}-data\"))). "
                + $"If the cluster is deployed, {PublishChecks.MoveData}";
        }

        if (Volumes(targets, PublishedServer.ArchiveVolumePath, static (t, volume) => t.IsKubernetes && !t.IsBound(volume)) is { } separate
            && cluster.Resource.Archive is { IsS3: false })
        {
            yield return $"WithArchive would be no backup, because Kubernetes gives each member its own {separate}. "
                + "Use s3://bucket/prefix, or bind one ReadWriteMany volume of that name to all members with WithPersistentVolume.";
        }
    }

    /// <summary>Refuses flags and variables that move a member's data off its volumes.</summary>
    public static async Task RequireDataOnVolumesAsync(EtcdMemberResource member, IDistributedApplicationBuilder builder)
    {
        Dictionary<string, object> variables = await DeclaredVariables.AllOfAsync(member, builder.ExecutionContext);
        List<object> arguments = [$"--wal-dir={variables.GetValueOrDefault("ETCD_WAL_DIR") as string}"];
        foreach (CommandLineArgsCallbackAnnotation annotation in member.Annotations.OfType<CommandLineArgsCallbackAnnotation>().ToArray())
            await annotation.Callback(new CommandLineArgsCallbackContext(arguments, member) { ExecutionContext = builder.ExecutionContext });

        var target = PublishTarget.Of(member, builder);
        ContainerMountAnnotation[] kept = [.. member.Annotations.OfType<ContainerMountAnnotation>().Where(m => m.Source is { } name && target.Persists(name))];
        foreach (Match flag in DirectoryFlag.Matches(string.Join('\n', arguments)))
        {
            // A URI resolves a container's path against its working directory on any operating system.
            string path = new Uri(new Uri($"http://member{PublishedServer.DataVolumePath}/"), $"{flag.Groups["path"]}/").LocalPath;
            if (!kept.Any(mount => path.StartsWith($"{mount.Target.TrimEnd('/')}/", StringComparison.Ordinal)))
            {
                throw new DistributedApplicationException($"{member.Name}: {flag.Groups["path"]} is on no persistent volume, so every update would "
                    + $"delete its data. Use a directory below {PublishedServer.DataVolumePath}, or set it only if builder.ExecutionContext.IsRunMode. "
                    + $"If the cluster is deployed, {PublishChecks.MoveData}");
            }
        }
    }

    public static IEnumerable<string> Warnings(IResourceBuilder<EtcdClusterResource> cluster)
    {
        PublishTarget[] targets = PublishTarget.AllOf(cluster);
        if (Volumes(targets, PublishedServer.DataVolumePath, static (t, _) => t.IsKubernetes && !t.SetsFsGroup) is { } denied)
        {
            yield return $"Members CANNOT START on the claims for {denied}: DefaultStorageType \"pvc\" sets no fsGroup, so user 65532 cannot "
                + "write to them. Set the pod's SecurityContext.FsGroup in PublishAsKubernetesService, unless you have.";
        }

        if (cluster.Resource.Archive is { IsS3: false } && Volumes(targets, PublishedServer.ArchiveVolumePath, static (_, _) => true) is { } shared)
            yield return $"WithArchive writes to the volume {shared}. It is a backup only if all members share it and it outlives their disks.";

        if (cluster.Resource.HasCertificateVolume && Volumes(targets, PublishedMember.CertificateDirectory, static (_, _) => true) is { } volume)
        {
            yield return $"WithTls needs member.crt and member.key in the volume {volume}, and clients that trust their CA. Kubernetes creates "
                + "the volume empty, so there replace it with a Secret in PublishAsKubernetesService, unless you have.";
        }
    }

    /// <summary>The names of the matching volumes at this path; null if there are none.</summary>
    private static string? Volumes(PublishTarget[] targets, string path, Func<PublishTarget, string, bool> matches)
    {
        string[] names =
        [
            .. from target in targets
               let volume = PublishedServer.VolumeAt((EtcdMemberResource)target.Resource, path)
               where volume is not null && matches(target, volume)
               select volume,
        ];
        return names.Length == 0 ? null : string.Join(", ", names.Distinct());
    }
}
