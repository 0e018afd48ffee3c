// Each service of deploy/tests/publish. It does with its own credentials what the test asks for.
using Etcd.Client;
using Service;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddEtcdClient("etcd");
builder.AddEtcdConfiguration("etcd", static settings => settings.UseLayers = settings.ReportStatus = true);
builder.Services.AddOptions<Limits>().Bind(builder.Configuration).Validate(static limits => limits.MaxItems is >= 1 and <= 100, "MaxItems is 1 to 100.");
builder.Services.AddEtcdSchedule<Report>("[service]/report", "0 3 * * *");

WebApplication app = builder.Build();
app.UseExceptionHandler(static failed => failed.Run(static context =>
    context.Response.WriteAsync(context.Features.Get<Microsoft.AspNetCore.Diagnostics.IExceptionHandlerFeature>()!.Error.Message)));
app.MapGet("/setting/{name}", (string name) => app.Configuration[name]);
app.MapGet("/key/{*key}", static async (string key, IEtcdClient etcd) => (await etcd.Kv.GetAsync(key))?.Value.ToString());
app.MapGet("/lock/{*name}", static async (string name, string key, IEtcdClient etcd, IEtcdLocks locks) =>
{
    await using EtcdLock held = await locks.AcquireAsync(name);
    return (await etcd.Kv.CommitAsync(new EtcdTxn().If(held.StillHeld).Then(EtcdOp.Put(key, "written")))).Succeeded ? "written" : "lost";
});
app.Run();
