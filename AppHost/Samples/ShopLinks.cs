namespace AppHost.Samples;

/// <summary>Tells the shop where the key browser and the dashboard are, for the links on its page. A published shop has neither.</summary>
internal static class ShopLinks
{
    // The dashboard's link has no login token: every user of this machine can open the shop, and the dashboard shows secrets.
    public static IResourceBuilder<ProjectResource> WithLinks(this IResourceBuilder<ProjectResource> shop) => shop.WithEnvironment(context =>
    {
        if (context.ExecutionContext.IsPublishMode)
            return;

        Add("Links__Browser", static resource => resource is EtcdBrowserResource);
        Add("Links__Dashboard", static resource => resource.Name == "aspire-dashboard");

        void Add(string variable, Func<IResource, bool> isTarget)
        {
            IResourceWithEndpoints? target = shop.ApplicationBuilder.Resources.Where(isTarget).OfType<IResourceWithEndpoints>().FirstOrDefault();
            if (target?.GetEndpoints().FirstOrDefault(static endpoint => endpoint.EndpointName is "http" or "https") is { } page)
                context.EnvironmentVariables[variable] = page;
        }
    });
}
