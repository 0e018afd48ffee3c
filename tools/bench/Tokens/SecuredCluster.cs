using System.Security.Cryptography.X509Certificates;
using Etcd.Bench.Compare;
using Etcd.Bench.Faults;
using Etcd.Bench.Load;
using Etcd.Protocol.Authpb;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Bench.Tokens;

/// <summary>Three members with TLS for clients and peers, authentication and audit logs. Dispose stops them, and keeps their logs.</summary>
internal sealed class SecuredCluster : IDisposable
{
    private const int Size = 3;
    private static readonly TimeSpan CallDeadline = TimeSpan.FromSeconds(15);

    private readonly string _password = Guid.NewGuid().ToString("N");
    private readonly BenchMember[] _members;

    public SecuredCluster(string executable, string folder, string issuers)
    {
        int[] ports = RunningServer.FreePorts(2 * Size);
        int[] peers = ports[Size..];
        string initial = string.Join(',', peers.Select((peer, i) => $"m{i}=https://127.0.0.1:{peer}"));
        string[] flags =
            ["--auto-tls", "--peer-auto-tls", $"--initial-root-password={_password}", $"--auth-issuers={issuers}", RunningServer.LargeQuota];
        _members = [.. peers.Select((peer, i) => new BenchMember(
            executable, $"{folder}/m{i}", $"m{i}", ports[i], peer, peer, initial, [.. flags, $"--audit-log={folder}/audit{i}.log"], scheme: "https"))];
        Anonymous = new LoadOptions { Host = "127.0.0.1", Ports = ports[..Size], Tls = (_, certificate, _, _) => IsOfMember(certificate) };
    }

    /// <summary>A load on all members, without a token.</summary>
    public LoadOptions Anonymous { get; }

    /// <summary>Waits until all members serve, and adds a user who may read and write a load's keys. Returns its simple token.</summary>
    public async Task<string> AddUserAsync(string name, CancellationToken stop)
    {
        string root = "";
        foreach (BenchMember member in _members)
            root = await SignInAsync(member, "root", stop);

        using GrpcChannel channel = LoadConnections.CreateChannel(Anonymous, _members[0].Port);
        var auth = new Auth.AuthClient(channel);
        var call = new CallOptions((Anonymous with { Token = root }).CreateHeaders(), DateTime.UtcNow + CallDeadline, stop);
        var digits = new Permission
        {
            PermType = Permission.Types.Type.Readwrite,
            Key = ByteString.CopyFromUtf8("0"),
            RangeEnd = ByteString.CopyFromUtf8(":"),
        };
        try
        {
            await auth.RoleAddAsync(new AuthRoleAddRequest { Name = name }, call);
            await auth.RoleGrantPermissionAsync(new AuthRoleGrantPermissionRequest { Name = name, Perm = digits }, call);
            await auth.UserAddAsync(new AuthUserAddRequest { Name = name, Password = _password }, call);
            await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = name, Role = name }, call);
        }
        catch (RpcException exception)
        {
            stop.ThrowIfCancellationRequested();
            throw new LoadFailedException($"cannot add {name}: {ErrorTally.Describe(exception)}");
        }

        return await SignInAsync(_members[0], name, stop);
    }

    /// <summary>Runs a load, and returns the CPU time of all members per call, in microseconds.</summary>
    /// <exception cref="LoadFailedException">A call failed.</exception>
    public double Run(LoadOptions load, CancellationToken stop)
    {
        LoadResult result = LoadGenerator.Run(load, [.. _members.Select(member => member.ProcessId)], stop);
        return result.Errors.Total == 0
            ? result.ServerMicrosecondsPerCall.GetValueOrDefault()
            : throw new LoadFailedException($"{result.Errors.MostFrequent.First().Key}; {_members[0].Describe()}");
    }

    public void Dispose()
    {
        // All at once: a member that waits for the others would otherwise time out.
        Array.ForEach(_members, member => member.RequestStop());
        Array.ForEach(_members, member => member.Dispose());
    }

    private async Task<string> SignInAsync(BenchMember member, string name, CancellationToken stop)
    {
        using GrpcChannel channel = LoadConnections.CreateChannel(Anonymous, member.Port);
        var request = new AuthenticateRequest { Name = name, Password = _password };
        string? token = null, failure = null;
        await Polling.UntilAsync(TryAsync, stop);
        return token ?? throw new LoadFailedException($"{name} cannot sign in: {failure}; {member.Describe()}");

        async Task<bool> TryAsync()
        {
            try
            {
                token = (await new Auth.AuthClient(channel).AuthenticateAsync(request, null, DateTime.UtcNow + CallDeadline, stop)).Token;
            }
            catch (RpcException exception)
            {
                failure = ErrorTally.Describe(exception);
            }

            return token is not null || member.HasExited;
        }
    }

    private bool IsOfMember(X509Certificate? certificate) => certificate is X509Certificate2 presented && _members
        .Select(member => Path.Combine(member.Folder, "fixtures", "client", "cert.pem"))
        .Any(file => File.Exists(file) && File.ReadAllText(file).TrimEnd() == presented.ExportCertificatePem());
}
