using System.Text.RegularExpressions;

namespace Aspire.Hosting.Publish;

/// <summary>Finds the volumes of published containers that their target will lose, or that members cannot use there.</summary>
internal static partial class StorageChecks
{
    private const string UnfitForContainerApps = "Azure Container Apps is unsuitable for members: its volumes are SMB shares, and an update runs "
        + "the old and the new replica of a member at once. Use PublishAsEtcdChart on Kubernetes instead.";

    [GeneratedRegex($@"^--?data-dir[=\n](?!{PublishedServer.DataVolumePath}(/\w[\w.-]*)*/?$)", RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex DataElsewhere { get; }

    public static IEnumerable<string> Refusals(IResourceBuilder<EtcdClusterResource> cluster)
    {
        PublishTarget[] targets = PublishTarget.AllOf(cluster);
        bool isTargetKnown = targets.All(static t => t.IsKubernetes || t.IsCompose) && !PublishStep.WritesManifest(cluster.ApplicationBuilder);
        if (targets.Any(static t => t.IsContainerApps))
        {
            yield return $"{UnfitForContainerApps} If the cluster is deployed, {PublishChecks.MoveData}";
        }
        else if (!isTargetKnown && !cluster.Resource.IsPublishedWithPersistentVolumes)
        {
            yield return "Publishing does not know this target. If it keeps the members' volumes, and never runs a member twice, "
                + $"call PublishWithPersistentVolumes(). That does not hold for azd. {UnfitForContainerApps}";
        }

        if (Volumes(targets, PublishedServer.DataVolumePath, static (t, volume) => t.IsKubernetes && !t.IsClaimed(volume)) is { } lost)
        {
            yield return $"No persistent volume backs {lost}. "
                + "On Kubernetes' default emptyDir, every update deletes all data. Use PublishAsEtcdChart, "
                + "or call ConfigureMembers(m => "
                + "m.WithPersistentVolume(kubernetes.AddPersistentVolume($\"{m.Resource.Name.ToLowerInvariant()}-data\"))). "
                + $"If the cluster is deployed, {PublishChecks.MoveData}";
        }

        if (Volumes(targets, PublishedServer.ArchiveVolumePath, static (t, volume) => t.IsKubernetes && !t.IsBound(volume)) is { } separate
            && cluster.Resource.Archive is { IsS3: false })
        {
            yield return $"WithArchive would be no backup, because Kubernetes gives each member its own {separate}. "
                + "Use s3://bucket/prefix, or bind one ReadWriteMany volume of that name to all members with WithPersistentVolume.";
        }
    }

    /// <summary>Refuses a flag that moves a member's data off its volume.</summary>
    public static async Task RequireDataOnVolumeAsync(EtcdMemberResource member, DistributedApplicationExecutionContext execution)
    {
        List<object> arguments = [];
        IResourceAnnotation[] added = [.. member.Annotations.Except(member.OwnAnnotations)];
        foreach (CommandLineArgsCallbackAnnotation annotation in added.OfType<CommandLineArgsCallbackAnnotation>())
            await annotation.Callback(new CommandLineArgsCallbackContext(arguments, member) { ExecutionContext = execution });

        if (DataElsewhere.IsMatch(string.Join('\n', arguments)))
        {
            throw new DistributedApplicationException(
                $"{member.Name}: --data-dir must be an absolute path below {PublishedServer.DataVolumePath}, the "
                + "volume that outlasts an update. Pass another only if builder.ExecutionContext.IsRunMode. "
                + $"If the cluster is deployed, {PublishChecks.MoveData}");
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
