using System.CommandLine;

namespace Etcd.Browser.Tests;

public sealed class BrowserCommandTests
{
    private const string SignOn = "--public-url=https://a.example --oidc-issuer=https://b.example --oidc-client-id=c";

    [Fact]
    public void Defaults_are_the_local_member_and_a_loopback_listener()
    {
        EtcdBrowserOptions options = Read()!;
        Assert.Equal(["http://127.0.0.1:2379"], options.Store.Endpoints);
        Assert.True(options.Listen.IsLoopback);
        Assert.False(options.IsDeployed);
    }

    [Fact]
    public void Flags_are_those_of_etcdctl()
    {
        EtcdBrowserOptions options = Read("--endpoints", "http://127.0.0.1:1001,http://127.0.0.1:1002", "--user", "ann:a:b", "--listen", "http://0.0.0.0:80", "--host-name", "a.example,b.example")!;
        Assert.Equal(["http://127.0.0.1:1001", "http://127.0.0.1:1002"], options.Store.Endpoints);
        Assert.Equal(("ann", "a:b", "0.0.0.0"), (options.Store.Username, options.Store.Password, options.Listen.Host));
        Assert.Equal(["a.example", "b.example"], options.HostNames);
        Assert.True(options.IsDeployed);
    }

    [Fact]
    public void The_cluster_is_named_by_an_option_or_by_its_first_endpoint()
    {
        Assert.Equal("production", Read("--cluster-name", "production")!.ClusterName);
        Assert.Equal("127.0.0.1:1001", Read("--endpoints", "http://127.0.0.1:1001,http://127.0.0.1:1002")!.ClusterName);
    }

    [Theory]
    [InlineData("--user takes name:password. Leave it out to sign in on the page.", "--user", "ann")]
    [InlineData("Tls.CaFile 'none.pem' does not exist.", "--cacert", "none.pem")]
    [InlineData("--listen takes an address such as http://127.0.0.1:8379, not '8379'.", "--listen", "8379")]
    [InlineData("Unrecognized option '--endpoint'. See --help.", "--endpoint")]
    [InlineData("Unrecognized option '--urls'. See --help.", "--endpoints", "localhost:2379", "--urls", "http://127.0.0.1:1")]
    public void Invalid_arguments_are_named_in_the_error(string expected, params string[] arguments)
    {
        var command = new BrowserCommand();
        ParseResult values = command.Parse(arguments);
        string? problem = values.Errors is [var error, ..] ? error.Message : null;
        if (problem is null)
            Assert.Null(command.Read(values, out problem));

        Assert.Equal(expected, problem);
    }

    [Theory]
    [InlineData("requires --oidc-issuer", "--oidc-client-id=c")]
    [InlineData("--public-url", "--oidc-issuer=https://b.example --oidc-client-id=c")]
    [InlineData("cannot have a path", "--public-url=https://a.example/etcd")]
    [InlineData("takes a URL", "--public-url=a.example")]
    [InlineData("requires https", "--public-url=http://a.example --oidc-issuer=https://b.example --oidc-client-id=c")]
    [InlineData("requires https", "--public-url=https://a.example --oidc-issuer=http://b.example --oidc-client-id=c")]
    [InlineData("no shared user", SignOn + " --user=root:secret")]
    [InlineData("cannot share root", "--public-url=https://a.example --user=root:secret")]
    [InlineData("access or id", SignOn + " --oidc-token=refresh")]
    [InlineData("NAME=VALUE", SignOn + " --oidc-parameter=audience")]
    [InlineData("cannot set scope", SignOn + " --oidc-parameter=a=b --oidc-parameter=scope=groups")]
    [InlineData("cannot be read", SignOn + " --oidc-cacert=none.pem")]
    [InlineData("invalid base64", SignOn + " --oidc-cacert=base64:ca.pem")]
    [InlineData("no PEM certificate", SignOn + " --oidc-cacert=base64:YWJj")]
    public void A_mistake_in_single_sign_on_stops_the_start(string expected, string arguments)
    {
        var command = new BrowserCommand();
        Assert.Null(command.Read(command.Parse(arguments), out string? problem));
        Assert.Contains(expected, problem, StringComparison.Ordinal);
    }

    private static EtcdBrowserOptions? Read(params string[] arguments)
    {
        var command = new BrowserCommand();
        EtcdBrowserOptions? options = command.Read(command.Parse(arguments), out string? problem);
        Assert.Null(problem);
        return options;
    }
}
