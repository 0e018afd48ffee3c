using System.CommandLine;
using System.CommandLine.Parsing;
using Etcd.Browser.Hosting;
using Etcd.Browser.Settings;
using Etcd.Browser.SignIn;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Server.Primitives;

namespace Etcd.Browser;

/// <summary>The program's command line. Its flags for the connection are named as etcdctl's.</summary>
internal sealed class BrowserCommand : RootCommand
{
    private const string DefaultEndpoint = "http://127.0.0.1:2379";

    // Aspire's WithReference sets it.
    private const string ConnectionVariable = "ConnectionStrings__etcd";

    private readonly Option<string[]> _endpoints = new("--endpoints")
    {
        Description = $"comma-separated endpoints (default {DefaultEndpoint}, or the connection string in {ConnectionVariable})",
        AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<Secret?> _user = new("--user")
    {
        Description = "name:password to use for all visitors; by default, each visitor signs in",
        CustomParser = static given => new Secret(given.Tokens[^1].Value),
    };

    private readonly Option<string?> _caFile = new("--cacert") { Description = "CA bundle for verifying server certificates" };
    private readonly Option<string?> _certFile = new("--cert") { Description = "client certificate file" };
    private readonly Option<string?> _keyFile = new("--key") { Description = "client private key file" };
    private readonly Option<Uri> _listen = new("--listen")
    {
        Description = "URL to listen on; use http://0.0.0.0:8379 to allow remote access",
        DefaultValueFactory = _ => new Uri(EtcdBrowserOptions.DefaultListen),
        CustomParser = ReadListen,
    };

    private readonly Option<string[]> _names = new("--host-name")
    {
        Description = "additional allowed host names; IP addresses, localhost and this machine's name are always allowed",
        AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<string[]> _publicKeys = new("--public-key")
    {
        Description = $"PEM file of a service's public key, for sealing settings; repeatable (or the key itself in {PublicKeys.VariablePrefix}NAME)",
    };

    private readonly Option<string?> _clusterName = new("--cluster-name")
    {
        Description = "name to show in the header, such as production (default: the first endpoint's host and port)",
    };

    private readonly Option<string?> _restartWith = new("--restart-with")
    {
        Description = "program to show in the etcdctl command for a rollout by restart; the browser never runs it",
    };

    private readonly SignInFlags _signIn = new();

    public BrowserCommand()
        : base("A web UI for browsing and editing an etcd store.")
    {
        Option[] own = [_endpoints, _user, _caFile, _certFile, _keyFile, _publicKeys, _listen, _names, _clusterName, _restartWith];
        Array.ForEach([.. own, .. _signIn.All], Add);
        // The parser would quote them all, including the value of a misspelled --user.
        TreatUnmatchedTokensAsErrors = false;
        SetAction(RunAsync);
    }

    /// <summary>Reads the options, or says what is wrong with them.</summary>
    internal EtcdBrowserOptions? Read(ParseResult values, out string? problem)
    {
        // An option takes the words after it, including options that do not exist.
        string? unknown = Split(values.GetValue(_endpoints)).Concat(Split(values.GetValue(_names))).Concat(values.UnmatchedTokens)
            .Concat(values.GetValue(_publicKeys) ?? []).Concat([values.GetValue(_clusterName) ?? "", values.GetValue(_restartWith) ?? ""])
            .FirstOrDefault(static word => word.StartsWith('-'));
        problem = unknown is not null ? $"Unrecognized option '{Redaction.OfUnknown(unknown)}'. See --help."
            : values.UnmatchedTokens.Count > 0 ? "An argument belongs to no option. See --help."
            : null;
        if (problem is not null)
            return null;

        EtcdClientOptions store;
        Uri? publicUrl;
        OidcOptions? oidc;
        try
        {
            _ = PublicKeys.Read(values.GetValue(_publicKeys) ?? []);
            store = ReadStore(values);
            (publicUrl, oidc) = _signIn.Read(values);
            if (oidc is not null && (store.Username ?? store.Token ?? store.TokenFile) is not null)
                throw new FormatException($"Single sign-on allows no shared user. Remove --user, and any credentials in {ConnectionVariable}.");

            if (publicUrl is not null && store.Username == "root")
                throw new FormatException("With --public-url, visitors cannot share root. Remove the user, so that each visitor signs in.");
        }
        catch (Exception e) when (e is FormatException or EtcdConfigurationException)
        {
            problem = e.Message;
            return null;
        }

        if (store.FindProblems() is [_, ..] problems)
        {
            problem = string.Join(' ', problems);
            return null;
        }

        return new EtcdBrowserOptions
        {
            Store = store,
            PublicUrl = publicUrl,
            Oidc = oidc,
            Listen = values.GetValue(_listen)!,
            HostNames = [.. Split(values.GetValue(_names))],
            PublicKeyFiles = values.GetValue(_publicKeys) ?? [],
            RestartWith = values.GetValue(_restartWith) is { Length: > 0 } program ? program : null,
            ClusterName = values.GetValue(_clusterName) is { Length: > 0 } name ? name : store.Endpoints[0].Split("://")[^1].TrimEnd('/'),
        };
    }

    private static IEnumerable<string> Split(string[]? lists) =>
        (lists ?? []).SelectMany(static l => l.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries));

    private static Uri? ReadListen(ArgumentResult given)
    {
        string text = given.Tokens[^1].Value;
        if (Uri.TryCreate(text, UriKind.Absolute, out Uri? uri) && uri is { Scheme: "http" or "https", PathAndQuery: "/", UserInfo: "" })
            return uri;

        given.AddError($"--listen takes an address such as {EtcdBrowserOptions.DefaultListen}, not '{Redaction.OfValue(text)}'.");
        return null;
    }

    private EtcdClientOptions ReadStore(ParseResult values)
    {
        string[] endpoints = [.. Split(values.GetValue(_endpoints))];
        string connection = endpoints.Length > 0 ? string.Join(',', endpoints)
            : Environment.GetEnvironmentVariable(ConnectionVariable) is { Length: > 0 } given ? given
            : DefaultEndpoint;
        var store = EtcdClientOptions.Parse(connection);
        if (values.GetValue(_user) is { } user)
        {
            string[] parts = user.Value.Split(':', 2);
            if (parts.Length != 2)
                throw new FormatException("--user takes name:password. Leave it out to sign in on the page.");

            (store.Username, store.Password, store.PasswordFile) = (parts[0], parts[1], null);
        }

        (string? ca, string? cert, string? key) = (values.GetValue(_caFile), values.GetValue(_certFile), values.GetValue(_keyFile));
        if ((ca ?? cert ?? key) is not null)
        {
            store.Tls ??= new EtcdTlsOptions();
            (store.Tls.CaFile, store.Tls.CertFile, store.Tls.KeyFile) =
                (ca ?? store.Tls.CaFile, cert ?? store.Tls.CertFile, key ?? store.Tls.KeyFile);
        }

        return store;
    }

    private async Task<int> RunAsync(ParseResult values, CancellationToken cancellationToken)
    {
        if (Read(values, out string? problem) is not { } options)
        {
            await Console.Error.WriteLineAsync($"etcd-browser: {problem}", CancellationToken.None);
            return 2;
        }

        await using WebApplication page = BrowserServer.Create(options);
        try
        {
            await page.StartAsync(cancellationToken);
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            // The port is taken, the address is not this machine's, or https has no certificate.
            await Console.Error.WriteLineAsync($"etcd-browser: {e.Message} Choose another address with --listen.", CancellationToken.None);
            return 1;
        }

        Console.WriteLine($"The key browser is listening on {string.Join(", ", page.Urls)}. Press Ctrl+C to stop.");
        await page.WaitForShutdownAsync(cancellationToken);
        return 0;
    }
}
