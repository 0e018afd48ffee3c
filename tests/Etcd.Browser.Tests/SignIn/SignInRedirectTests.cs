using Etcd.Browser.SignIn;
using Microsoft.AspNetCore.Http;

namespace Etcd.Browser.Tests.SignIn;

public sealed class SignInRedirectTests
{
    [Theory]
    [InlineData("/keys?key=a%2Fb&x=1#top", "/keys?key=a%2Fb&x=1#top")]
    [InlineData("https://other.example/", "/")]
    [InlineData("//other.example/", "/")]
    [InlineData("/\\other.example/", "/")]
    [InlineData("/\t/other.example/", "/")]
    [InlineData("", "/")]
    public void A_sign_in_leads_only_to_this_site(string target, string expected)
    {
        HttpRequest request = new DefaultHttpContext().Request;
        request.QueryString = new(SignInRedirect.To(target, step: ""));

        Assert.Equal(expected, SignInRedirect.TargetOf(request));
    }
}
