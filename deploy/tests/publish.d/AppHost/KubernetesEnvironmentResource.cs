#pragma warning disable ASPIREPIPELINES001 // Pipelines are still experimental in Aspire.

using Aspire.Hosting.Pipelines;

namespace Shop;

/// <summary>Stands in for Aspire's Kubernetes environment: it has that type's name, and makes publishing resolve all parameters.</summary>
internal sealed class KubernetesEnvironmentResource() : Resource("kubernetes"), IComputeEnvironmentResource
{
    public static void AddTo(IDistributedApplicationBuilder builder) =>
        builder.AddResource(new KubernetesEnvironmentResource()).WithPipelineStepFactory(static _ => new PipelineStep
        {
            Name = "publish-kubernetes",
            Action = static _ => Task.CompletedTask,
            DependsOnSteps = [WellKnownPipelineSteps.PublishPrereq],
            RequiredBySteps = [WellKnownPipelineSteps.Publish],
        });
}
