using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.Client.Hosting;

/// <summary>
/// Finds the name of the service that a host belongs to. It is the name that <c>WithEtcdService</c> uses in the service's
/// permissions.
/// </summary>
internal static class ServiceNames
{
    // Etcd.Configuration.Hosting registers the keyed name, which may have been set in code.
    public static string Of(IServiceProvider services) =>
        services.GetKeyedService<string>("Etcd.ServiceName") is { Length: > 0 } registered ? registered
        : services.GetService<IConfiguration>()?["Aspire:Etcd:Configuration:ServiceName"] is { Length: > 0 } configured ? configured
        : services.GetService<IHostEnvironment>()?.ApplicationName is { Length: > 0 } application ? application
        : AppDomain.CurrentDomain.FriendlyName;

    public static string Expand(string name, IServiceProvider services) => WorkNames.Expand(name, Of(services));
}
