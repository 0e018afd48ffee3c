#pragma warning disable ASPIREPIPELINES003 // Push options are still experimental in Aspire.

using System.Reflection;
using System.Security.Cryptography;
using System.Text;

namespace Aspire.Hosting.Publish;

/// <summary>The image that is built around the packaged server.</summary>
internal static class ServerImage
{
    // The version and commit of this package, which is built with the server. The AppHost's would change the image with each deployment.
    private static readonly string[] Release =
        typeof(ServerImage).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+');

    private static string Version => Release[0];

    private static string Commit => Release is [_, var commit] ? commit : "unknown";

    private static string Dockerfile => $"""
        ARG BASE_IMAGE=mcr.microsoft.com/dotnet/aspnet:11.0-resolute-chiseled
        FROM $BASE_IMAGE AS base

        FROM base
        LABEL org.opencontainers.image.version="{Version}" org.opencontainers.image.revision="{Commit}"
        # Empty mount points, from which new volumes inherit their owner.
        COPY --from=base --chown=65532:65532 /tmp {PublishedServer.DataVolumePath}
        COPY --from=base --chown=65532:65532 /tmp {PublishedServer.ArchiveVolumePath}
        COPY --chown=65532:65532 . /opt/etcd
        ENV TMPDIR={PublishedServer.DataVolumePath} DOTNET_EnableDiagnostics=0
        USER 65532:65532
        WORKDIR {PublishedServer.DataVolumePath}
        ENTRYPOINT ["dotnet", "/opt/etcd/Etcd.Server.dll"]

        """;

    public static void AddTo(IResourceBuilder<ContainerResource> container)
    {
        string directory = Path.GetDirectoryName(PackagedProgram.PathOf(PackagedProgram.Server, container.ApplicationBuilder.AppHostAssembly))!;
        container.WithDockerfileFactory(directory, static _ => Dockerfile);
        // Aspire's default is a new tag for each deployment, which restarts all members. This comes first, so the AppHost can override it.
        container.Resource.Annotations.Insert(
            0, new ContainerImagePushOptionsCallbackAnnotation(context => { context.Options.RemoteImageTag = TagOf(directory); }));
    }

    /// <summary>The version, and a hash that tells builds of one version apart: a node never pulls a tag that it already has.</summary>
    private static string TagOf(string directory)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes(Dockerfile.ReplaceLineEndings("\n")));
        foreach (string file in Directory.GetFiles(directory, "*.dll").Order(StringComparer.Ordinal))
            hash.AppendData(File.ReadAllBytes(file));

        return $"{Version}-{Convert.ToHexStringLower(hash.GetHashAndReset())[..12]}";
    }
}
