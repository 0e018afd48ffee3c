using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Config;

/// <summary><c>config seed PREFIX FILE</c>.</summary>
internal sealed class ConfigSeedCommand : ConfigCommand
{
    private readonly Flag<string> _format = SettingsFiles.NewFormatFlag();
    private readonly Flag<string> _author = NewAuthorFlag();
    private readonly Flag<string> _comment = Flag.Text("comment", "comment for the history", letter: 'm');
    private readonly Flag<bool> _showSecrets = ChangeOutput.NewShowSecretsFlag();
    private readonly WaiverFlags _waivers = new();

    public ConfigSeedCommand()
        : base("seed [options] <prefix> <file>", "Makes the settings follow a file, but keeps manual edits", arguments: 2)
    {
        Add(_format);
        Add(_author);
        Add(_comment);
        Add(_showSecrets);
        Add(_waivers.SkipCheck);
        Add(_waivers.AllowPlaintext);
    }

    public override string Details => """
        Makes the settings follow a JSON, YAML or .env file, in one transaction. The file "-" is standard input.
        It adds and updates the file's settings, and deletes those that only the previous seed had.

        It keeps every setting that someone has created, edited or deleted since the previous seed, and warns of those that differ
        from the file. Such a setting follows the file again once both have the same value.

        A prefix has one seed, so always pass the whole file. Seeding the same file again writes nothing.
        Nothing is stored if a running instance rejects the change.

          etcdctl config seed config/Orders/ orders.yaml
        """;

    protected override async Task RunAsync(Invocation call, ServerConnection server, EtcdSettingsStore store, CancellationToken cancellation)
    {
        IReadOnlyDictionary<string, string?> settings = SettingsFiles.Read(call, _format);
        string comment = call.Has(_comment) ? call.Get(_comment)
            : $"Seed from {(call.Arguments[1] == "-" ? "standard input" : Path.GetFileName(call.Arguments[1]))}";
        EtcdSettingsResult result = await store.SeedWithAsync(settings, _waivers.Read(call), AuthorOf(call.Get(_author), server), comment, cancellation);
        ChangeOutput.Warn(call, result.Warnings);
        server.Print(new ChangeOutput(call.Get(_showSecrets)).Of(result));
    }
}
