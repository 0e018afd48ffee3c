// The application that deploy/tests/publish runs locally and installs. The test writes the settings files, and adds Stock later.
IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { Args = args, DisableDashboard = true });
string files = builder.Configuration["Files"]!;
if (builder.Configuration["Kubernetes"] is not null)
    Shop.KubernetesEnvironmentResource.AddTo(builder);

if (builder.Configuration["Minimal"] is not null)
{
    IResourceBuilder<EtcdClusterResource> minimal = builder.AddEtcd("etcd").WithMembers(3).WithArchive("archive").PublishAsEtcdChart("etcd-dotnet");
    builder.AddProject<Projects.Service>("orders").WithEtcdService(minimal, "Orders");
    builder.AddProject<Projects.Service>("billing").WithEtcdService(minimal, "Billing");
    builder.Build().Run();
    return;
}

IResourceBuilder<EtcdClusterResource> etcd = builder.AddEtcd("etcd", 5379, builder.AddParameter("etcd-password", secret: true))
    .WithMembers(3)
    .WithArchive($"{files}/archive")
    .WithAutoCompaction(TimeSpan.FromHours(2))
    .WithMemberArgs("--max-txn-ops", "256")
    .WithSettings($"{files}/common.json", "config/common/")
    .WithSettings($"{files}/orders.json", "config/Orders/")
    .WithSettings($"{files}/production.env", "config/Orders@Production/")
    .WithSettings($"{files}/billing.yaml", "config/Billing/")
    .PublishAsEtcdChart("etcd-dotnet", "store", "shop")
    .PublishWithBrowser("https://etcd.example.test", new EtcdSingleSignOn
    {
        Issuer = "https://login.example.test",
        ClientId = "etcd-browser",
        Groups =
        {
            new() { UserName = "orders-team", Value = "orders", Owns = ["Orders"], Views = ["Billing"] },
            new() { UserName = "billing-team", Value = "billing", Owns = ["Billing"] },
        },
    });

Add("Orders", 5001).WithSealedSettings(etcd, "config/Orders/", ("Db:Password", builder.AddParameter("db", secret: true)));
Add("Billing", 5002).WithEtcdUser(etcd, read: ["prices/"], limits: new() { WriteBytes = 100 << 20, Leases = 100 });
if (builder.Configuration["Stock"] is not null)
    Add("Stock", 5003).WithEtcdDeployment("stock-api", container: "app", serviceAccount: "identity", serviceNamespace: "depot");

builder.Build().Run();

IResourceBuilder<ProjectResource> Add(string name, int port)
{
    IResourceBuilder<ProjectResource> service = builder.AddProject<Projects.Service>(name.ToLowerInvariant())
        .WithHttpEndpoint(port, isProxied: false)
        .WithEtcdService(etcd, name, readWrite: [$"data/{name}/"])
        .WaitFor(etcd);
    return builder.ExecutionContext.IsRunMode ? service.WithEnvironment("DOTNET_ENVIRONMENT", "Development") : service;
}
