#pragma warning disable IDE0008 // The page uses var, as AppHosts do.

using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.AppHost.Tests.Services;

/// <summary>The code of docs/auth.md#a-user-for-each-service, word for word. <see cref="ServicesPageTests"/> compares them and runs it.</summary>
internal static class ServicesPageExamples
{
    public static void AppHost(IDistributedApplicationBuilder builder)
    {
        var etcd = builder.AddEtcd("etcd", password: builder.AddParameter("etcd-password", secret: true));
        builder.AddProject<Projects.Orders>("orders").WithEtcdService(etcd, readWrite: ["orders/"]).WaitFor(etcd);

        builder.AddExecutable("report", "python", ".", "report.py").WithEtcdUser(etcd, read: ["orders/"], readWrite: ["reports/"]).WaitFor(etcd);
    }

    public static void Service(WebApplicationBuilder builder)
    {
        builder.AddEtcdClient("etcd");
        builder.AddEtcdConfiguration("etcd", settings =>
        {
            settings.UseLayers = true;
            settings.ReportStatus = true;
        });
        builder.Services.AddEtcdServiceRegistration("orders");
        builder.Services.AddServiceDiscovery().AddEtcdServiceEndpointProvider();
        builder.Services.AddEtcdLeaderElection("elections/[service]/reports");
    }
}
