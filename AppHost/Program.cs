using AppHost;
using AppHost.Arguments;
using AppHost.Samples;
using AppHost.Terminal;
using Microsoft.Extensions.Configuration;

var arguments = AppHostArguments.Parse(args);
if (arguments.ExitMessage is { } exitMessage)
    return exitMessage.Print();

IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions
{
    // To reload appsettings.json, the host would watch this directory recursively, and wake up for every write of every member.
    Args = ["hostBuilder:reloadConfigOnChange=false", .. arguments.HostArguments],
    DashboardApplicationName = arguments.Cluster,
});
builder.AddDefaults();
foreach (string warning in UnknownSettings.Warnings(builder.Configuration))
    await Console.Error.WriteLineAsync(warning);

IResourceBuilder<EtcdClusterResource> etcd = builder.AddEtcd("etcd", arguments.PortBase)
    .WithMembers(arguments.Members)
    .WithDataDirectory($".data/{arguments.Cluster}", arguments.Fresh)
    .WithBrowser()
    .PublishAsEtcdServer(builder.Configuration["Etcd:Image"]);
if (builder.Configuration["Etcd:Executable"] is { Length: > 0 } executable)
    etcd.WithExecutable(executable);

if (builder.Configuration["Etcd:Archive"] is { Length: > 0 } archive)
    _ = archive == "none" ? etcd.PublishWithoutArchive() : etcd.WithArchive(archive);

// A bucket on a local run's command line is its own. One in the environment may be left from publishing.
if (builder.ExecutionContext.IsRunMode && args.Any(static arg => arg.Contains("Etcd:Archive", StringComparison.OrdinalIgnoreCase)))
    etcd.PublishWithoutArchive();

foreach (string name in (string[])["Etcd:PersistentVolumes", "Etcd:Tls"])
{
    if (builder.Configuration[name] is { Length: > 0 } value && !bool.TryParse(value, out _))
        return ExitMessage.Failure($"{name} must be true or false.").Print();
}

if (builder.Configuration.GetValue<bool>("Etcd:PersistentVolumes"))
    etcd.PublishWithPersistentVolumes();

if (builder.Configuration.GetValue<bool>("Etcd:Tls"))
    etcd.WithTls();

if ("only".Equals(builder.Configuration["Etcd:Plaintext"], StringComparison.OrdinalIgnoreCase))
{
    etcd.PublishWithoutTls();
}
else if (builder.Configuration["Etcd:Plaintext"] is { Length: > 0 } stage)
{
    if (!Enum.TryParse(stage, ignoreCase: true, out EtcdPlaintext plaintext))
        return ExitMessage.Failure("Etcd:Plaintext must be refused, allowed, preferred or only.").Print();

    etcd.PublishWithTls(plaintext);
}

if (arguments.Samples)
    builder.AddSamples(etcd);

// A local cluster listens on loopback only, and needs no password.
if (builder.ExecutionContext.IsPublishMode)
    etcd.WithPassword(builder.AddParameter("etcd-password", secret: true));
else
    builder.AddTerminal();

try
{
    if (builder.Configuration["Etcd:Browser:Url"] is { Length: > 0 } url)
        etcd.PublishWithBrowser(url, builder.Configuration.GetSection("Etcd:Browser:SignOn").Get<EtcdSingleSignOn>(), builder.Configuration["Etcd:Browser:Image"]);

    await using DistributedApplication application = builder.Build();
    await application.RunAsync();
    return 0;
}
catch (DistributedApplicationException e)
{
    // A refusal to publish names the package's methods.
    const string Settings = "\nIn this AppHost, pass Etcd:Archive=LOCATION or none, Etcd:PersistentVolumes=true, "
        + "and Etcd:Plaintext=refused, allowed, preferred or only.";
    string[] methods = ["PublishWithout", "PublishWithPersistentVolumes"];
    string hint = methods.Any(e.Message.Contains) ? Settings : "";
    return (builder.ExecutionContext.IsPublishMode ? new ExitMessage(e.Message + hint, 1) : ExitMessage.Failure(e.Message)).Print();
}
