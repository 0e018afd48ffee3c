using Etcd.Server.Auth;
using Etcd.Server.Auth.Issuers;
using Etcd.Server.Primitives;
using static Etcd.Server.Hosting.Flags.FlagChecks;

namespace Etcd.Server.Hosting.Flags;

/// <summary>Reads and checks the flags of docs/cluster.md#automatic-bootstrap. No error quotes a secret.</summary>
internal static class BootstrapFlags
{
    private const int JoinSecretCharsMin = 16;

    /// <summary>Returns the options with the contents of the secrets' files.</summary>
    /// <exception cref="FlagException">A check failed.</exception>
    public static ServerOptions Load(ServerOptions options, IReadOnlyDictionary<string, string> environment)
    {
        options = options with
        {
            JoinSecret = Either("join-secret", options.JoinSecret, options.JoinSecretFile),
            InitialRootPassword = Either("initial-root-password", options.InitialRootPassword, options.InitialRootPasswordFile),
            ManagedUsers = options.ManagedUserGrants is { } grants ? ManagedUserFlag.Parse(grants, environment, options.ManagedTokenUsers) : null,
            InitialIssuers = options.AuthIssuers.Length > 0 ? ReadIssuers(options.AuthIssuers) : null,
        };
        Require(options.ManagedUsers is not null || options.ManagedTokenUsers.Length == 0, "--managed-token-users needs --managed-users");
        CheckRootPassword(options.InitialRootPassword, environment);
        Require(options.ManagedUsers is null || options.InitialRootPassword is not null, "--managed-users needs an initial root password");
        if (options.JoinSecret is { } secret)
            CheckJoinSecret(secret, options);

        if (options.AutoBootstrap)
            CheckAutoBootstrap(options);

        return options;
    }

    private static IssuerList ReadIssuers(string flag)
    {
        try
        {
            return IssuerList.Read(flag);
        }
        catch (FormatException e)
        {
            throw new FlagException(e.Message);
        }
    }

    private static Secret? Either(string flag, Secret? value, string? file)
    {
        Require(value is null or { Value: "" } || file is null, $"--{flag} and --{flag}-file are mutually exclusive");
        Require(file is not "", $"--{flag}-file is empty");
        return file is null ? value : Read(flag + "-file", file);
    }

    /// <summary>Reads a text file, without the byte order mark and the final line breaks that editors add.</summary>
    /// <exception cref="FlagException">The file cannot be read.</exception>
    private static Secret Read(string flag, string path)
    {
        try
        {
            string text = TextInput.Decode(TextInput.ReadFile(path)) ?? throw new FlagException($"--{flag}: {path} {TextInput.Refusal}");
            return new Secret(text.TrimEnd('\r', '\n'));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FlagException($"--{flag}: {e.Message}");
        }
    }

    private static void CheckRootPassword(Secret? password, IReadOnlyDictionary<string, string> environment)
    {
        // Other variables are ignored in these cases. Ignoring these would serve anonymous clients.
        foreach (string variable in (string[])["ETCD_INITIAL_ROOT_PASSWORD", "ETCD_INITIAL_ROOT_PASSWORD_FILE"])
            Require(password is not null || !environment.ContainsKey(variable), $"{variable} is empty, or overridden by --config-file");

        Require(
            password is null || (password.Value.Length > 0 && !PasswordHash.IsTooLong(password.Value)),
            $"the initial root password must have 1 to {PasswordHash.PasswordBytesMax} bytes");
    }

    private static void CheckJoinSecret(Secret secret, ServerOptions options)
    {
        Require(
            secret.Lines() is [_, ..] lines && lines.All(static line => line.Length >= JoinSecretCharsMin),
            $"a join secret must have at least {JoinSecretCharsMin} characters");
        Require(
            options is
            {
                PeerCertFile: "", PeerClientCertFile: "", PeerTrustedCaFile: "", PeerCrlFile: "",
                PeerAutoTls: false, PeerCertAllowedCns: [], PeerCertAllowedHostnames: [],
            },
            "a join secret and the flags for peer certificates are mutually exclusive");
        RequireHttpsPeers(options, "a join secret");
    }

    private static void CheckAutoBootstrap(ServerOptions options)
    {
        Require(
            options.JoinSecret is not null || (options.PeerCertFile.Length > 0 && options.PeerTrustedCaFile.Length > 0),
            "--auto-bootstrap lets peers join, so it needs --join-secret-file, or --peer-cert-file with --peer-trusted-ca-file");
        RequireHttpsPeers(options, "--auto-bootstrap");
        Require(
            options is { DiscoverySrv: "", V2Discovery: "", Discovery.Endpoints: [] },
            "--auto-bootstrap takes the members from --initial-cluster, not from discovery");
        // A single rename must be able to move all data of a removed member aside.
        Require(options.WalDir.Length == 0, "--auto-bootstrap and --wal-dir are mutually exclusive");
    }

    private static void RequireHttpsPeers(ServerOptions options, string what)
    {
        string? other = options.ListenPeerUrls.Concat(options.InitialAdvertisePeerUrls).Select(static url => url.Text)
            .Concat(InitialCluster.Of(options).Members.Values.SelectMany(static urls => urls))
            .FirstOrDefault(static url => !url.StartsWith("https://", StringComparison.Ordinal));
        Require(other is null, $"{what} needs https peer URLs, but got {other}");
    }
}
