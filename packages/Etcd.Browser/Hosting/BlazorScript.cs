using Microsoft.AspNetCore.Components;

namespace Etcd.Browser.Hosting;

/// <summary>
/// Serves the Blazor script of the running .NET. Components come with the runtime and their script with the build, so they would not match after
/// a roll-forward (dotnet/aspnetcore#66580).
/// </summary>
internal static partial class BlazorScript
{
    private const int NextMajor = 11;
    private const string NextPath = "_framework/blazor.web.11.js";

    public static string PathIn(ResourceAssetCollection assets) => Environment.Version.Major < NextMajor ? assets["_framework/blazor.web.js"] : NextPath;

    public static void MapBlazorScript(this WebApplication app)
    {
        app.MapGet(NextPath, static () => Results.Stream(typeof(BlazorScript).Assembly.GetManifestResourceStream("blazor.web.js")!, "text/javascript"));
        if (Environment.Version.Major > NextMajor)
            LogUntested(app.Logger, Environment.Version.Major, NextMajor);
    }

    [LoggerMessage(LogLevel.Warning, "This version has no Blazor script for .NET {Running}. If pages fail, install the ASP.NET Core {Known} runtime.")]
    private static partial void LogUntested(ILogger logger, int running, int known);
}
