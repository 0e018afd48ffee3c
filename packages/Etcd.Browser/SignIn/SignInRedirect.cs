using Microsoft.AspNetCore.Antiforgery;
using Microsoft.AspNetCore.Components;

namespace Etcd.Browser.SignIn;

/// <summary>Redirects to the sign-in page, and back to the page that the visitor wanted.</summary>
internal static class SignInRedirect
{
    private const string Page = "/sign-in";
    private const string TargetParameter = "return";

    // The message goes in a cookie, because anybody could put text into a link's URL.
    private const string ProblemCookie = "etcd-browser-problem";

    /// <summary>The address of a step of the sign-in that leads to <paramref name="target"/> afterwards.</summary>
    public static string To(string? target, string step = Page) =>
        target is null or "/" ? step : step + QueryString.Create(TargetParameter, target);

    /// <summary>The address of the sign-in page that leads back to the open page.</summary>
    public static string From(NavigationManager navigation) => To("/" + navigation.ToBaseRelativePath(navigation.Uri));

    /// <summary>Where a request wants to go after signing in. Anybody can write that link, so only this site's paths count.</summary>
    public static string TargetOf(HttpRequest request) =>
        request.Query[TargetParameter] is [{ } target] && target is ['/', not ('/' or '\\'), ..] && target.All(static c => c is > ' ' and <= '~') ? target : "/";

    /// <summary>Redirects to the sign-in page, which shows the problem.</summary>
    public static void Fail(HttpContext http, string problem, string? target)
    {
        http.Response.Cookies.Append(ProblemCookie, problem, new() { HttpOnly = true, Secure = http.Request.IsHttps, SameSite = SameSiteMode.Lax });
        http.Response.Redirect(To(target));
    }

    /// <summary>Returns why the visitor's last attempt failed, once.</summary>
    public static string? TakeProblem(HttpContext http)
    {
        if (http.Request.Cookies.TryGetValue(ProblemCookie, out string? problem))
            http.Response.Cookies.Delete(ProblemCookie);

        return problem;
    }

    /// <summary>A form expires when the program restarts, and when another tab signs in or out. Blazor would respond with a blank page.</summary>
    public static Task ReplaceExpiredFormAsync(HttpContext http, RequestDelegate next)
    {
        if (http.Features.Get<IAntiforgeryValidationFeature>() is not { IsValid: false })
            return next(http);

        Fail(http, "The form had expired. Try again.", TargetOf(http.Request));
        return Task.CompletedTask;
    }
}
