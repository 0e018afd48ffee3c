using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Utility.Mirror;

/// <summary><c>make-mirror DESTINATION</c>: runs until it is interrupted, and tells now and then how many keys it has written.</summary>
internal sealed class MakeMirrorCommand : ClientCommand
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(30);

    // Long enough for the election of a leader, in which the destination takes no writes.
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    private readonly Flag<string> _prefix = Flag.Text("prefix", "mirror only keys with this prefix");
    private readonly Flag<long> _revision = Flag.Number("rev", "mirror changes from this revision (0 to copy all keys first)");
    private readonly Flag<long> _operations =
        Flag.Number("max-txn-ops", "maximum operations per transaction at the destination (0 for no limit)", 128);
    private readonly Flag<string> _destinationPrefix = Flag.Text("dest-prefix", "prefix that replaces --prefix at the destination");
    private readonly Flag<bool> _noPrefix = Flag.Switch("no-dest-prefix", "strip --prefix from keys at the destination");
    private readonly Flag<string> _certificate = Flag.Text("dest-cert", "client certificate file for the destination");
    private readonly Flag<string> _key = Flag.Text("dest-key", "client private key file for the destination");
    private readonly Flag<string> _authorities = Flag.Text("dest-cacert", "CA bundle for verifying the destination's certificates");
    private readonly Flag<bool> _insecure = Flag.Switch(
        "dest-insecure-transport", "connect to the destination without TLS unless its endpoint or a certificate flag requires it", isOn: true);

    private readonly Flag<SecretValue> _user = Flag.Secret("dest-user", "name[:password] for the destination; prompts if the password is omitted");
    private readonly Flag<SecretValue> _password = Flag.Secret("dest-password", "password for the destination; --dest-user is then only the name");

    public MakeMirrorCommand()
        : base("make-mirror [options] <destination>", "Continuously mirrors keys to another cluster", CommandGroups.Utility)
    {
        Add(_prefix, _revision, _operations, _destinationPrefix, _noPrefix, _certificate, _key, _authorities, _insecure, _user, _password);
    }

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(1, "make-mirror takes one destination argument");
        string prefix = call.Get(_prefix);
        string destinationPrefix = call.Get(_destinationPrefix);
        if (call.Get(_noPrefix) && destinationPrefix.Length > 0)
            throw Refusals.BadArguments("`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one");

        if (call.Get(_operations) is < 0 or > int.MaxValue)
            throw Refusals.BadArguments("--max-txn-ops is out of range");

        EtcdClientOptions settings = ConnectionSettings.Of(call, cancellation).Options;
        settings.Timeout = call.Has(GlobalFlags.Of(call).CommandTimeout) ? settings.Timeout : CallTimeout;
        var log = DebugLog.Of(call);
        await using var source = new EtcdClient(settings, log);
        await using var destination = new EtcdClient(OptionsOf(call, settings), log);
        var run = new MirrorRun(
            source,
            destination,
            RawText.Encode(prefix),
            RawText.Encode(call.Get(_noPrefix) ? "" : destinationPrefix.Length > 0 ? destinationPrefix : prefix),
            (int)call.Get(_operations));
        Task copying = run.RunAsync(call.Get(_revision), cancellation);
        while (await Task.WhenAny(copying, Task.Delay(ReportInterval, CancellationToken.None)) != copying)
        {
            call.Terminal.Output.WriteLine(GoText.Number(run.Copied));
            call.Terminal.Output.Flush();
        }

        await copying;
    }

    private EtcdClientOptions OptionsOf(Invocation call, EtcdClientOptions source)
    {
        (string? certificate, string? key, string? authorities) = (FileOf(call, _certificate), FileOf(call, _key), FileOf(call, _authorities));
        bool hasTls = (certificate ?? key ?? authorities) is not null || !call.Get(_insecure);
        CertificateFiles.Check(call, _certificate, certificate, _key, key, _authorities, authorities);
        var options = new EtcdClientOptions
        {
            Endpoints = [ConnectionSettings.AddressOf(call.Arguments[0], hasTls)],
            Tls = hasTls ? new EtcdTlsOptions { CertFile = certificate, KeyFile = key, CaFile = authorities } : null,
            Timeout = source.Timeout,
            ConnectTimeout = source.ConnectTimeout,
            KeepAliveInterval = source.KeepAliveInterval,
            KeepAliveTimeout = source.KeepAliveTimeout,
            MaxSendMessageSize = source.MaxSendMessageSize,
            MaxReceiveMessageSize = source.MaxReceiveMessageSize,
        };
        if (call.Get(_user).Value is { Length: > 0 } user)
            (options.Username, options.Password) = Credentials.Read(call.Terminal, user, call.Get(_password).Value, "Destination Password: ");

        return options.FindProblems() is [] ? options : throw Refusals.BadArguments(string.Join(' ', options.FindProblems()));
    }

    private static string? FileOf(Invocation call, Flag<string> flag) => call.Get(flag) is { Length: > 0 } file ? file : null;
}
