namespace Aspire.Hosting.Connections;

/// <summary>Reads the relationships that WithReference records.</summary>
internal static class References
{
    public static bool RefersTo(this IResource resource, IResource target) =>
        resource.Annotations.OfType<ResourceRelationshipAnnotation>().Any(r => r.Resource == target && r.Type == "Reference");
}
