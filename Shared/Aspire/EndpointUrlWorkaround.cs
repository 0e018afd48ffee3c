namespace Aspire.Hosting.Dashboard;

/// <summary>
/// Detaches a resource's URLs from their endpoints, to work around an Aspire bug. Aspire looks up an endpoint's URL in its
/// orchestrator's list, which on a busy machine may contain the endpoint twice. Aspire then stops tracking all resources until the
/// next start (microsoft/aspire, issue 14514), and members that die stay down.
/// </summary>
internal static class EndpointUrlWorkaround
{
    /// <summary>Call this once the URLs are final.</summary>
    public static void Use(IResource resource) => resource.Annotations.Add(new ResourceUrlsCallbackAnnotation(static context =>
    {
        for (int i = 0; i < context.Urls.Count; i++)
        {
            ResourceUrlAnnotation url = context.Urls[i];
            if (url.Endpoint is not { } endpoint)
                continue;

            context.Urls[i] = new()
            {
                Url = url.Url.StartsWith('/') ? endpoint.Url.TrimEnd('/') + url.Url : url.Url,
                DisplayText = url.DisplayText,
                DisplayLocation = url.DisplayLocation,
            };
        }
    }));
}
