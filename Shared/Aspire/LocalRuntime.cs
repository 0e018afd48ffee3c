namespace Aspire.Hosting.Run;

/// <summary>
/// .NET settings for processes that start cold and share a developer's machine. The defaults suit one long-running server: here they spend
/// over a third of all CPU time on recompiling. The repository's AppHost compiles this file too.
/// </summary>
internal static class LocalRuntime
{
    // Numbers are hexadecimal.
    private static readonly Dictionary<string, string> Variables = new()
    {
        // A profile needs a third, instrumented compilation of each hot method, and pays off only after minutes of load.
        ["DOTNET_TieredPGO"] = "0",
        // Optimize hot methods only once no new code has run for 10 s, so not during a start or a failover, and after 1,000 calls.
        ["DOTNET_TC_CallCountingDelayMs"] = "2710",
        ["DOTNET_TC_CallCountThreshold"] = "3E8",
        // A thread that spins takes the core from the process that it waits for.
        ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0",
        // The GC would size itself by the machine: a heap for each core, and a youngest generation as large as the CPU's cache. This is 4 MiB.
        ["DOTNET_gcServer"] = "0",
        ["DOTNET_GCGen0MaxBudget"] = "400000",
    };

    /// <summary>Adds the settings, except those that the resource or the AppHost's own environment has.</summary>
    public static void Configure(EnvironmentCallbackContext context)
    {
        if (context.ExecutionContext.IsPublishMode)
            return;

        foreach ((string name, string value) in Variables)
            context.EnvironmentVariables.TryAdd(name, Environment.GetEnvironmentVariable(name) ?? value);
    }
}
