namespace Aspire.Hosting;

/// <summary>The variables that <c>WithEnvironment(name, text)</c> gives a resource.</summary>
internal static class DeclaredVariables
{
    // The type of these annotations is not public. Other callbacks may have side effects, or wait for resources.
    public static async Task<Dictionary<string, object>> OfAsync(IResource resource, DistributedApplicationExecutionContext execution)
    {
        var context = new EnvironmentCallbackContext(execution, resource);
        foreach (EnvironmentCallbackAnnotation variable in resource.Annotations.OfType<EnvironmentCallbackAnnotation>())
        {
            if (variable.GetType().Name == "EnvironmentAnnotation")
                await variable.Callback(context);
        }

        return context.EnvironmentVariables;
    }

    /// <summary>Also those of other callbacks. Call it only while publishing, when they wait for nothing.</summary>
    public static async Task<Dictionary<string, object>> AllOfAsync(IResource resource, DistributedApplicationExecutionContext execution)
    {
        var context = new EnvironmentCallbackContext(execution, resource);
        foreach (EnvironmentCallbackAnnotation variable in resource.Annotations.OfType<EnvironmentCallbackAnnotation>().ToArray())
            await variable.Callback(context);

        return context.EnvironmentVariables;
    }
}
