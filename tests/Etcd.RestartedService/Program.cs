// A web service that reads all of its settings only at startup, for the tests of rollouts by restart.
//   --Mode=tool    builds the host and exits, as a migration does
//   --Mode=stall   never gets beyond loading its settings
using System.Text;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.IdentityModel.Tokens;
using Npgsql;

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(args);
builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
builder.AddEtcdConfiguration(
    "etcd",
    static settings => (settings.ServiceName, settings.UseLayers, settings.ReportStatus) = ("Orders", true, true),
    source => source.InstanceName = builder.Configuration["Instance"]);

var payments = new Uri(builder.Configuration["Payments:Url"]!);
Console.WriteLine($"loaded {payments.Host}");
if (builder.Configuration["Mode"] == "stall")
    await Task.Delay(Timeout.Infinite);

SecurityKey[] keys = [.. builder.Configuration["Jwt:Keys"]!.Split(',').Select(static key => new SymmetricSecurityKey(Encoding.UTF8.GetBytes(key)))];
builder.Services.AddAuthentication().AddJwtBearer(options =>
    options.TokenValidationParameters = new() { IssuerSigningKeys = keys, ValidIssuer = "shop", ValidAudience = "orders" });
builder.Services.AddAuthorization();
builder.Services.Configure<KestrelServerOptions>(builder.Configuration.GetSection("Kestrel"));

await using NpgsqlDataSource? database = builder.Configuration.GetConnectionString("Db") is { } text ? NpgsqlDataSource.Create(text) : null;
builder.Services.AddHealthChecks().AddAsyncCheck("database", async () => HealthCheckResult.Healthy(await QueryAsync("SELECT 'up'")));

WebApplication app = builder.Build();
if (app.Configuration["Mode"] == "tool")
    return;

app.MapHealthChecks("/health", new HealthCheckOptions
{
    ResponseWriter = static (context, report) =>
        context.Response.WriteAsync($"{report.Status}: {string.Join("; ", report.Entries.Values.Select(static entry => entry.Description))}"),
});
app.MapGet("/orders", async context =>
    await context.Response.WriteAsync($"{payments.Host} {await QueryAsync("SELECT current_user::text FROM orders")}".TrimEnd())).RequireAuthorization();
app.Lifetime.ApplicationStarted.Register(() => Console.WriteLine($"listening {app.Urls.First()}"));
await app.RunAsync();

async Task<string?> QueryAsync(string sql)
{
    if (database is null)
        return null;
    await using NpgsqlCommand query = database.CreateCommand(sql);
    return (string?)await query.ExecuteScalarAsync();
}
