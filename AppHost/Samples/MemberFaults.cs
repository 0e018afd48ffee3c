using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AppHost.Samples;

/// <summary>
/// Kills or freezes a member's process for the buttons on the shop's page. Listens on a secret loopback URL that only the shop is given.
/// </summary>
internal sealed class MemberFaults : IHostedService
{
    public const string KillCommand = "kill";

    private static readonly TimeSpan FreezeDuration = TimeSpan.FromSeconds(8);

    private readonly WebApplication _server;
    private readonly string _secret = RandomNumberGenerator.GetHexString(32, lowercase: true);
    private readonly ResourceCommandService _commands;
    private readonly CancellationToken _stopping;
    private bool _isFreezing;

    public MemberFaults(ResourceCommandService commands, IHostApplicationLifetime lifetime)
    {
        _commands = commands;
        _stopping = lifetime.ApplicationStopping;
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddRoutingCore();
        _server = builder.Build();
        _server.MapDelete($"/{_secret}/{{member}}", async (string member, CancellationToken aborted) =>
            (await commands.ExecuteCommandAsync(member, KillCommand, aborted)).Success ? Results.NoContent() : Results.Conflict());
        _server.MapPut($"/{_secret}/{{member}}", async (string member) => await FreezeAsync(member) ? Results.NoContent() : Results.Conflict());
    }

    /// <summary>A DELETE of a member's name below this address kills its process; a PUT freezes it for a few seconds.</summary>
    public string Address => $"{_server.Urls.Single()}/{_secret}";

    public Task StartAsync(CancellationToken cancellationToken) => _server.StartAsync(cancellationToken);

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _server.StopAsync(cancellationToken);
        await _server.DisposeAsync();
    }

    // Not tied to the request, so that the member resumes even if the shop dies.
    private async Task<bool> FreezeAsync(string member)
    {
        // A second frozen member would cost the quorum.
        if (Interlocked.Exchange(ref _isFreezing, true))
            return false;

        bool frozen = (await _commands.ExecuteCommandAsync(member, "pause", CancellationToken.None)).Success;
        if (frozen)
            _ = ResumeLaterAsync(member);
        else
            Volatile.Write(ref _isFreezing, false);
        return frozen;
    }

    private async Task ResumeLaterAsync(string member)
    {
        await Task.Delay(FreezeDuration, _stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _commands.ExecuteCommandAsync(member, "resume", CancellationToken.None);
        Volatile.Write(ref _isFreezing, false);
    }
}

internal static class MemberFaultsExtensions
{
    /// <summary>Adds the fault commands to the members, and gives the resource the address at which to request them.</summary>
    public static IResourceBuilder<ProjectResource> WithMemberFaults(
        this IResourceBuilder<ProjectResource> resource, IResourceBuilder<EtcdClusterResource> cluster)
    {
        if (resource.ApplicationBuilder.ExecutionContext.IsPublishMode)
            return resource;

        IServiceCollection services = resource.ApplicationBuilder.Services;
        services.AddSingleton<MemberFaults>();
        // Start before Aspire's orchestrator, which needs the address when it starts the resource.
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(static s => s.GetRequiredService<MemberFaults>()));
        foreach (EtcdMemberResource member in cluster.Resource.Members)
        {
            resource.ApplicationBuilder.CreateResourceBuilder(member).WithCommand(
                MemberFaults.KillCommand,
                "Kill the process",
                context => Task.FromResult(Kill(context)),
                new CommandOptions { IconName = "Skull", ConfirmationMessage = "Kill the process? It restarts automatically.", UpdateState = IfRunning });
        }

        return resource.WithEnvironment(static context =>
            context.EnvironmentVariables["Cluster__Control"] = context.ExecutionContext.Services.GetRequiredService<MemberFaults>().Address);
    }

    /// <summary>
    /// The process ID of a resource; null if it has no running process. An exited process's ID may belong to another program by now, and
    /// a signal to ID 0 would reach the AppHost's own process group.
    /// </summary>
    internal static int? ProcessIdOf(CustomResourceSnapshot resource)
    {
        int id = Convert.ToInt32(resource.Properties.FirstOrDefault(p => p.Name == "executable.pid")?.Value, CultureInfo.InvariantCulture);
        return id > 0 && !KnownResourceStates.TerminalStates.Contains(resource.State?.Text) ? id : null;
    }

    private static ResourceCommandState IfRunning(UpdateCommandStateContext context) =>
        context.ResourceSnapshot.State?.Text is "Running" or "Unhealthy" or "Not responding"
            ? ResourceCommandState.Enabled
            : ResourceCommandState.Disabled;

    private static ExecuteCommandResult Kill(ExecuteCommandContext context)
    {
        ResourceNotificationService states = context.Services.GetRequiredService<ResourceNotificationService>();
        if (!states.TryGetCurrentState(context.ResourceName, out ResourceEvent? now) || ProcessIdOf(now.Snapshot) is not { } id)
            return CommandResults.Failure("The member is not running.");

        try
        {
            using var process = Process.GetProcessById(id);
            process.Kill();
            return CommandResults.Success();
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException)
        {
            return CommandResults.Failure("The process has already exited.");
        }
    }
}
