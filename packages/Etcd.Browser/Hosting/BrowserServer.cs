using Etcd.Browser.Layout;
using Etcd.Browser.Overview;
using Etcd.Browser.Settings;
using Etcd.Browser.Settings.Rollouts;
using Etcd.Browser.SignIn;
using Etcd.Browser.Stores;
using Etcd.Browser.Times;
using Etcd.Client;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Components.Server.Circuits;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.FluentUI.AspNetCore.Components;

namespace Etcd.Browser.Hosting;

/// <summary>Composes the web server.</summary>
internal static class BrowserServer
{
    // A value of etcd's largest request in hexadecimal, three characters per byte. An input event carries the text twice.
    private const int MessageBytesMax = 12 * 1024 * 1024;

    public static WebApplication Create(EtcdBrowserOptions options)
    {
        // The static files are next to the executable, regardless of the working directory.
        WebApplicationBuilder builder = WebApplication.CreateBuilder(new WebApplicationOptions
        {
            ContentRootPath = AppContext.BaseDirectory,
            ApplicationName = typeof(BrowserServer).Assembly.GetName().Name,
        });
        // With *, Kestrel listens on both address families, and falls back to IPv4 where IPv6 is disabled.
        builder.WebHost.UseUrls(options.Listen.GetLeftPart(UriPartial.Authority).Replace("[::]", "*", StringComparison.Ordinal)).UseStaticWebAssets();
        // The command line reports a failed start itself, in one line.
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning).AddFilter("Microsoft.AspNetCore.DataProtection", LogLevel.Error)
            .AddFilter("Microsoft.Extensions.Hosting", LogLevel.None);
        // A form from before a restart is not an error. The sign-in page says that it has expired.
        builder.Logging.AddFilter("Microsoft.AspNetCore.Antiforgery", LogLevel.None);
        // A resumed page would start anew without its unsaved edits, whereas a reload asks first.
        builder.Services.AddRazorComponents()
            .AddInteractiveServerComponents(static circuits => circuits.PersistedCircuitInMemoryMaxRetained = 0)
            .AddHubOptions(static hub => hub.MaximumReceiveMessageSize = MessageBytesMax);
        builder.Services.AddFluentUIComponents();
        builder.Services.AddSingleton(options).AddSingleton<Sessions>().AddScoped<Store>().AddScoped<LocalTime>().AddScoped<BatchDraft>();
        builder.Services.AddScoped<Polling>().AddScoped<CircuitHandler>(static page => page.GetRequiredService<Polling>());
        builder.Services.AddScoped(static page =>
        {
            Store store = page.GetRequiredService<Store>();
            return new RevisionTimes(second => new RevisionClock(store.Client).AskAsync(second, CancellationToken.None));
        });
        builder.Services.AddSingleton(TimeProvider.System);
        builder.Services.AddSingleton<RolloutRunner>().AddScoped<Values.InterruptedEdits>();
        builder.Services.AddSingleton<RecentMetrics>().AddHostedService(static services => services.GetRequiredService<RecentMetrics>());
        AddCookies(builder.Services, options);
        if (options.Oidc is { } oidc)
        {
            builder.Services.AddScoped<SingleSignOn>().AddAuthentication().AddOpenIdConnect(handler => SingleSignOn.Configure(handler, oidc));
            // SingleSignOn logs each failure in one line.
            builder.Logging.AddFilter("Microsoft.AspNetCore.Authentication.OpenIdConnect", LogLevel.None);
        }

        WebApplication app = builder.Build();
        app.UseMiddleware<RequestGuard>();
        app.UseStatusCodePagesWithReExecute("/not-found", createScopeForStatusCodePages: true);
        app.UseAuthentication();
        app.UseAntiforgery();
        app.Use(SignInRedirect.ReplaceExpiredFormAsync);
        app.MapStaticAssets();
        app.MapGet("/health", static () => Results.Text("healthy"));
        app.MapGet("/ready", Readiness.CheckAsync);
        if (options.Oidc is not null)
            app.MapGet(SingleSignOn.StartPath, static (HttpContext http, SingleSignOn signOn) => signOn.StartAsync(http));

        app.MapRazorComponents<App>().AddInteractiveServerRenderMode(static mode => mode.ContentSecurityFrameAncestorsPolicy = null);
        return app;
    }

    private static void AddCookies(IServiceCollection services, EtcdBrowserOptions options)
    {
        // Browsers send cookies to all ports of a host, so each port has its own.
        string name = $"etcd-browser-{options.Listen.Port}";
        services.AddAuthentication(CookieAuthenticationDefaults.AuthenticationScheme).AddCookie(cookie =>
        {
            cookie.Cookie.Name = name;
            // The redirect from the provider is a cross-site navigation.
            cookie.Cookie.SameSite = options.Oidc is null ? SameSiteMode.Strict : SameSiteMode.Lax;
            cookie.Events.OnCheckSlidingExpiration = check =>
            {
                // Behind a proxy that replaces the Host header, a GET looks like http, and the new cookie would not be Secure.
                check.ShouldRenew &= check.Request.IsHttps || options.PublicUrl?.Scheme != Uri.UriSchemeHttps;
                return Task.CompletedTask;
            };
            cookie.ExpireTimeSpan = Sessions.Lifetime;
        });
        services.AddAntiforgery(form => (form.Cookie.Name, form.Cookie.SecurePolicy) = ($"{name}-form", CookieSecurePolicy.SameAsRequest));
        services.AddCascadingAuthenticationState();
        // Sessions end with the program, so nothing needs the keys of cookies afterwards.
        services.AddDataProtection().UseEphemeralDataProtectionProvider();
    }
}
