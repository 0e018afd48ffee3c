using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Config;

/// <summary>A subcommand of <c>config</c>, which etcd's etcdctl does not have. Its first argument is the prefix of the settings.</summary>
internal abstract class ConfigCommand(string usage, string summary, int arguments) : ClientCommand(usage, summary)
{
    public static ParentCommand CreateFamily() => new(
        "config <subcommand>",
        "Imports, rolls out, exports, compares and reverts application settings",
        CommandGroups.Keys,
        new ConfigImportCommand(),
        new ConfigSeedCommand(),
        new ConfigExportCommand(),
        new ConfigDiffCommand(),
        new ConfigHistoryCommand(),
        new ConfigRevertCommand(),
        new ConfigPurgeCommand(),
        new ConfigStatusCommand(),
        new ConfigSealCommand(),
        new ConfigWatchCommand(),
        new ConfigAbortCommand(),
        new ConfigPromoteCommand())
    {
        RejectsUnknownCommands = true,
    };

    public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments.Take(1);

    public sealed override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        if (call.Arguments.Count != arguments || call.Arguments.Contains(""))
            throw Refusals.BadArguments($"expected: config {Usage}");
        call.RequireFormat("simple", "json");
        await using var server = ServerConnection.Open(call);
        try
        {
            await RunAsync(call, server, new EtcdSettingsStore(server.Client, call.Arguments[0]), cancellation);
        }
        catch (Exception e) when (e is not (CommandFailedException or OperationCanceledException))
        {
            // An export's output is a settings file, which the next command in a pipe would import.
            if (this is not ConfigExportCommand)
                server.Print(FailureOutput.Of(e));
            if (e is EtcdConfigurationException or EtcdSettingsConflictException)
                throw new CommandFailedException(ExitCodes.Error, e.Message + WaiverFlags.HintFor(e), e);
            throw;
        }
    }

    protected static Flag<string> NewAuthorFlag() => Flag.Text("author", "author for the history (default: the etcd user, or else the OS user)");

    protected static string AuthorOf(string given, ServerConnection server) =>
        new[] { given, Credentials.NameOf(server.Settings.Options), Environment.UserName }
            .FirstOrDefault(static name => !string.IsNullOrEmpty(name)) ?? "unknown";

    protected abstract Task RunAsync(Invocation call, ServerConnection server, EtcdSettingsStore store, CancellationToken cancellation);
}
