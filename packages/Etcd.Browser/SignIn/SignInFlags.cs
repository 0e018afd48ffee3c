using System.CommandLine;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Etcd.Server.Primitives;
using Etcd.Server.Tls.Trust;

namespace Etcd.Browser.SignIn;

/// <summary>The flags for the public URL and single sign-on. Each has a variable; an empty one is unset, as Compose passes it.</summary>
internal sealed class SignInFlags
{
    private static readonly string[] OwnParameters =
        ["client_id", "code_challenge", "code_challenge_method", "nonce", "redirect_uri", "response_mode", "response_type", "scope", "state"];

    private readonly Option<string> _publicUrl = Flag<string>("--public-url", "URL that people open, such as that of an ingress");
    private readonly Option<string> _issuer = Flag<string>("--oidc-issuer", "URL of the OpenID Connect provider; enables single sign-on");
    private readonly Option<string> _clientId = Flag<string>("--oidc-client-id", "client ID at the provider");
    private readonly Option<string[]> _scopes =
        Flag<string[]>("--oidc-scope", "scopes besides openid; by default profile, email and, if supported, offline_access");
    private readonly Option<string[]> _parameters = Flag<string[]>("--oidc-parameter", "NAME=VALUE for the authorization request; repeatable");
    private readonly Option<string> _token = Flag<string>("--oidc-token", "token to send to the cluster: access (the default) or id");
    private readonly Option<string> _caFile = Flag<string>("--oidc-cacert", "the provider's CA: a PEM file, or base64: and its contents");
    private readonly Option<Secret> _secret = new("--oidc-client-secret")
    {
        Description = "client secret; other processes can see flags, so prefer ETCD_BROWSER_OIDC_CLIENT_SECRET",
        CustomParser = static given => new Secret(given.Tokens[^1].Value),
    };

    public Option[] All => [_publicUrl, _issuer, .. ForProvider];

    private Option[] ForProvider => [_clientId, _secret, _scopes, _parameters, _token, _caFile];

    /// <exception cref="FormatException">A value is invalid or missing.</exception>
    public (Uri? PublicUrl, OidcOptions? Oidc) Read(ParseResult values)
    {
        Uri? publicUrl = Url(values, _publicUrl);
        if (publicUrl is { AbsolutePath: not "/" })
            throw new FormatException("--public-url cannot have a path. Give the browser its own host name.");

        if (Url(values, _issuer) is not { } issuer)
        {
            return ForProvider.FirstOrDefault(flag => Text(values, flag) is not null) is { } unused
                ? throw new FormatException($"{unused.Name} requires --oidc-issuer.")
                : (publicUrl, null);
        }

        if (publicUrl is null || Text(values, _clientId) is not { } clientId)
            throw new FormatException("--oidc-issuer requires --oidc-client-id and --public-url.");

        if (!IsPrivate(issuer) || !IsPrivate(publicUrl))
            throw new FormatException("Single sign-on requires https in --oidc-issuer and --public-url, except on localhost.");

        return (publicUrl, new OidcOptions(issuer, clientId)
        {
            ClientSecret = Text(values, _secret) is { } secret ? new Secret(secret) : null,
            Scopes = Text(values, _scopes)?.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries),
            Parameters = ReadParameters(Text(values, _parameters)),
            UsesIdToken = Text(values, _token) switch
            {
                null or "access" => false,
                "id" => true,
                _ => throw new FormatException("--oidc-token takes access or id."),
            },
            Authorities = Text(values, _caFile) is { } file ? ReadAuthorities(file) : null,
        });
    }

    private static Option<T> Flag<T>(string name, string description) => new(name) { Description = $"{description} ({VariableOf(name)})" };

    private static string VariableOf(string flag) => "ETCD_BROWSER_" + flag[2..].ToUpperInvariant().Replace('-', '_');

    private static bool IsPrivate(Uri url) => url.Scheme == Uri.UriSchemeHttps || url.IsLoopback;

    private static Dictionary<string, string> ReadParameters(string? text)
    {
        var parameters = new Dictionary<string, string>();
        // A value may have spaces too: prompt=login consent audience=etcd
        foreach (string pair in text is null ? [] : Regex.Split(text, @"\s+(?=[\w.-]+=)"))
        {
            if (pair.Split('=', 2) is not [[_, ..] name, [_, ..] value] || !parameters.TryAdd(name, value))
                throw new FormatException("--oidc-parameter takes NAME=VALUE, once per name.");

            if (OwnParameters.Contains(name))
                throw new FormatException($"--oidc-parameter cannot set {name}.");
        }

        return parameters;
    }

    private static X509Certificate2Collection ReadAuthorities(string file)
    {
        var authorities = new X509Certificate2Collection();
        try
        {
            PemFiles.Import(authorities, file.Split(':', 2) is ["base64", var data] ? TextInput.FromBase64(data) : File.ReadAllText(file));
        }
        catch (FormatException)
        {
            throw new FormatException("--oidc-cacert has invalid base64.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            // In place of a path, the value may be a file's content, with a key.
            throw new FormatException($"--oidc-cacert cannot be read: {(Path.Exists(file) ? e.Message : "no such file.")}");
        }

        return authorities.Count > 0 ? authorities : throw new FormatException("--oidc-cacert has no PEM certificate.");
    }

    private static string? Text(ParseResult values, Option flag)
    {
        string? text = values.GetResult(flag) is { Tokens: [_, ..] given }
            ? string.Join(' ', given)
            : Environment.GetEnvironmentVariable(VariableOf(flag.Name));
        // A flag without a value takes the next word, which may be a misspelled flag with a secret.
        if (flag is not Option<Secret> && text is ['-', '-', ..])
            throw new FormatException($"{flag.Name} needs a value.");

        return string.IsNullOrWhiteSpace(text) ? null : text.Trim();
    }

    private static Uri? Url(ParseResult values, Option flag) =>
        Text(values, flag) is not { } text ? null
        : Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" } ? url
        : throw new FormatException($"{flag.Name} takes a URL such as https://example.com, without credentials or a query.");
}
