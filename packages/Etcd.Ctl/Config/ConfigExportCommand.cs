using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Config;

/// <summary><c>config export PREFIX</c>.</summary>
internal sealed class ConfigExportCommand : ConfigCommand
{
    private readonly Flag<string> _format = SettingsFiles.NewFormatFlag("json");

    public ConfigExportCommand()
        : base("export [options] <prefix>", "Prints the settings as a file, including secrets", arguments: 1) => Add(_format);

    protected override async Task RunAsync(Invocation call, ServerConnection server, EtcdSettingsStore store, CancellationToken cancellation)
    {
        EtcdSettingsFormat format = SettingsFiles.ParseFormat(call.Get(_format));
        IReadOnlyDictionary<string, string?> settings = await store.ExportAsync(cancellation);
        if (settings.Count == 0)
            call.Terminal.Error.WriteLine($"Warning: there are no settings below {store.Prefix}");
        call.Terminal.Output.Write(EtcdSettingsFile.Format(settings, format));
    }
}
