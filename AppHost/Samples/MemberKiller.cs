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
/// Kills the process of a member: a command in the dashboard, and a button on the shop's page. The shop asks for it at an address of this machine
/// that nobody else is told.
/// </summary>
internal sealed class MemberKiller : IHostedService
{
    public const string Command = "kill";

    private readonly WebApplication _server;
    private readonly string _secret = RandomNumberGenerator.GetHexString(32, lowercase: true);

    public MemberKiller(ResourceCommandService commands)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddRoutingCore();
        _server = builder.Build();
        _server.MapDelete($"/{_secret}/{{member}}", async (string member, CancellationToken aborted) =>
            (await commands.ExecuteCommandAsync(member, Command, aborted)).Success ? Results.NoContent() : Results.Conflict());
    }

    /// <summary>A DELETE of a member's name below this address kills its process.</summary>
    public string Address => $"{_server.Urls.Single()}/{_secret}";

    public Task StartAsync(CancellationToken cancellationToken) => _server.StartAsync(cancellationToken);

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _server.StopAsync(cancellationToken);
        await _server.DisposeAsync();
    }
}

internal static class MemberKillerExtensions
{
    /// <summary>Gives the members their command, and the resource the address to ask for it.</summary>
    public static IResourceBuilder<ProjectResource> WithMemberKiller(this IResourceBuilder<ProjectResource> resource, IResourceBuilder<EtcdClusterResource> cluster)
    {
        if (resource.ApplicationBuilder.ExecutionContext.IsPublishMode)
            return resource;

        IServiceCollection services = resource.ApplicationBuilder.Services;
        services.AddSingleton<MemberKiller>();
        // In front of Aspire's orchestrator, which asks for the address when it starts the resource.
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(static s => s.GetRequiredService<MemberKiller>()));
        foreach (EtcdMemberResource member in cluster.Resource.Members)
        {
            resource.ApplicationBuilder.CreateResourceBuilder(member).WithCommand(
                MemberKiller.Command,
                "Kill the process",
                context => Task.FromResult(Kill(context)),
                new CommandOptions { IconName = "Skull", ConfirmationMessage = "Kill the process? It is started again.", UpdateState = IfRunning });
        }

        return resource.WithEnvironment(static context =>
            context.EnvironmentVariables["Cluster__Control"] = context.ExecutionContext.Services.GetRequiredService<MemberKiller>().Address);
    }

    /// <summary>
    /// The process of a resource; null if it has none. The id of one that has ended may be another program's by now, and a signal to id 0 would reach the
    /// AppHost's own process group.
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
            return CommandResults.Failure("It does not run.");

        try
        {
            using var process = Process.GetProcessById(id);
            process.Kill();
            return CommandResults.Success();
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException)
        {
            return CommandResults.Failure("It has ended already.");
        }
    }
}
