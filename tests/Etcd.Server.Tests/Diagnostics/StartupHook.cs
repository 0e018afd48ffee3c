/// <summary>
/// Crashes a process that names this assembly in DOTNET_STARTUP_HOOKS, once a line arrives on its stdin. The runtime requires this name,
/// outside of any namespace.
/// </summary>
internal static class StartupHook
{
    public static void Initialize() => new Thread(Crash) { IsBackground = true }.Start();

    private static void Crash()
    {
        using var input = new StreamReader(Console.OpenStandardInput());
        throw new InvalidOperationException(input.ReadLine());
    }
}
