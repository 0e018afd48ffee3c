using System.Net;
using System.Net.Sockets;
using Etcd.Configuration.Tests.Suites;
using Grpc.Core;

namespace Etcd.Configuration.Tests.Reloading;

/// <summary>Goal: a failure of the application's code is named by its cause, and never by its message. Method: parsers that throw what vaults do.</summary>
public sealed class CallbackFailureTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    private const string Secret = "hunter2";

    private static readonly (Exception Thrown, string Cause)[] Failures =
    [
        (new HttpRequestException(Secret, null, HttpStatusCode.Forbidden), "HttpRequestException (status 403)"),
        (new AggregateException(new VaultException(static () => 429)), "VaultException (status 429)"),
        (new VaultException(static () => 4711), "VaultException"),
        (new VaultException(static () => Secret), "VaultException"),
        (new VaultException(static () => throw new FormatException(Secret)), "VaultException"),
        (new RpcException(new Status(StatusCode.PermissionDenied, Secret)), "RpcException (PermissionDenied)"),
        (new HttpRequestException(HttpRequestError.ConnectionError, Secret, new SocketException((int)SocketError.ConnectionRefused)),
            "HttpRequestException (ConnectionError), caused by System.Net.Sockets.SocketException (ConnectionRefused)"),
    ];

    protected override string Url => etcd.Url;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_parser_failure_names_its_status_and_inner_exceptions(bool isAsync)
    {
        await PutAsync("Db", "vault:db");
        Assert.All(Failures, failure =>
        {
            EtcdConfigurationException error = Assert.Throws<EtcdConfigurationException>(() => Follow(source => source.Selections[0] = isAsync
                ? source.Selections[0] with { AsyncParser = (_, _) => throw failure.Thrown }
                : source.Selections[0] with { Parser = _ => throw failure.Thrown }));

            Assert.Contains(failure.Cause + ".", error.Message);
            Assert.DoesNotContain(Secret, $"{error}");
        });
    }

    private sealed class VaultException(Func<object> status) : Exception(Secret)
    {
        public object Status => status();
    }
}
