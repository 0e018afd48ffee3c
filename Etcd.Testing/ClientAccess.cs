using System.Data.Common;
using System.Runtime.CompilerServices;
using Etcd.Client;

namespace Etcd.Testing;

/// <summary>How clients reach a test server or cluster: addresses, certificates and users.</summary>
/// <param name="Options">The server's options.</param>
/// <param name="Certificates">The certificates; null without TLS.</param>
/// <param name="Urls">The members' addresses.</param>
internal sealed record ClientAccess(EtcdTestServerOptions Options, TestCertificates? Certificates, IReadOnlyList<string> Urls)
{
    private const string Root = "root";

    private string AllUrls => string.Join(',', Urls);

    /// <summary>The connection string for root, or for everybody on a server without users.</summary>
    public string ConnectionString => ConnectionStringFor(Options.RootPassword is null ? null : Root, Options.RootPassword);

    /// <summary>The addresses alone, if clients need nothing else; otherwise pairs, for <see cref="EtcdClientOptions.Parse"/>.</summary>
    public string ConnectionStringFor(string? user, string? password)
    {
        if (Certificates is null && user is null)
            return AllUrls;
        var pairs = new DbConnectionStringBuilder { ["Endpoints"] = AllUrls };
        if (Certificates is { } certificates)
        {
            pairs["CaFile"] = certificates.CaFile;
            if (Options.RequireClientCertificate)
                (pairs["CertFile"], pairs["KeyFile"]) = (certificates.ClientFile, certificates.ClientKeyFile);
        }

        if (user is not null)
            (pairs["Username"], pairs["Password"]) = (user, password);
        return pairs.ConnectionString;
    }

    public EtcdClientOptions CreateOptions()
    {
        var options = EtcdClientOptions.Parse(ConnectionString);
        options.TimeProvider = Options.TimeProvider ?? TimeProvider.System;
        return options;
    }

    /// <summary>Turns authentication on, unless the data is from an earlier start.</summary>
    public async Task EnableUsersAsync(CancellationToken cancellation)
    {
        if (Options.RootPassword is not { } password)
            return;
        EtcdClient client = CreateOwn(ConnectionStringFor(null, null));
        await using ConfiguredAsyncDisposable _ = client.ConfigureAwait(false);
        if ((await client.Auth.GetStatusAsync(null, cancellation).ConfigureAwait(false)).IsEnabled)
            return;
        await client.Auth.AddUserAsync(Root, password, null, cancellation).ConfigureAwait(false);
        await client.Auth.GrantRoleAsync(Root, Root, null, cancellation).ConfigureAwait(false);
        await client.Auth.EnableAsync(null, cancellation).ConfigureAwait(false);
    }

    /// <returns>The user's connection string.</returns>
    public async Task<string> AddUserAsync(
        string user, string password, EtcdRange range, EtcdPermissionType permission, CancellationToken cancellation)
    {
        ArgumentException.ThrowIfNullOrEmpty(user);
        ArgumentException.ThrowIfNullOrEmpty(password);
        if (Options.RootPassword is null)
            throw new InvalidOperationException($"This server has no users: set {nameof(EtcdTestServerOptions.RootPassword)} when you start it.");
        EtcdClient client = CreateOwn(ConnectionString);
        await using ConfiguredAsyncDisposable _ = client.ConfigureAwait(false);
        await client.Auth.AddRoleAsync(user, null, cancellation).ConfigureAwait(false);
        await client.Auth.GrantPermissionAsync(user, permission, range, null, cancellation).ConfigureAwait(false);
        await client.Auth.AddUserAsync(user, password, null, cancellation).ConfigureAwait(false);
        await client.Auth.GrantRoleAsync(user, user, null, cancellation).ConfigureAwait(false);
        return ConnectionStringFor(user, password);
    }

    /// <summary>Deletes all keys and revokes all leases.</summary>
    public async Task ResetAsync(CancellationToken cancellation)
    {
        EtcdClient client = CreateOwn(ConnectionString);
        await using ConfiguredAsyncDisposable _ = client.ConfigureAwait(false);
        foreach (EtcdLeaseId lease in await client.Leases.ListAsync(null, cancellation).ConfigureAwait(false))
        {
            try
            {
                await client.Leases.RevokeAsync(lease, null, cancellation).ConfigureAwait(false);
            }
            catch (EtcdLeaseNotFoundException)
            {
                // The lease has already expired.
            }
        }

        await client.Kv.DeleteAsync(EtcdRange.All, null, cancellation).ConfigureAwait(false);
    }

    // This client uses the system clock, because its retries must not wait for a test to advance the time.
    private static EtcdClient CreateOwn(string connectionString) => new(connectionString);
}
