using Etcd.CommandLine.Commands;
using Etcd.Utl;

namespace Etcd.Ctl.Cluster.Snapshots;

/// <summary>
/// A command that moved from etcdctl to etcdutl after etcd 3.5. Tutorials still show it, so it runs here too, and points to etcdutl.
/// </summary>
internal sealed class EtcdutlCommand : ConsoleCommand
{
    private readonly ConsoleCommand _command;

    /// <summary>Wraps a command that works on files.</summary>
    public EtcdutlCommand(ConsoleCommand command)
        : base(command.Usage, $"{command.Summary} (as etcdutl does)")
    {
        _command = command;
        Add(command.OwnFlags.Where(static flag => flag.LongName != "help"));
    }

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.Terminal.Error.WriteLine($"Deprecated: Use `etcdutl snapshot {Name}` instead.\n");
        try
        {
            await _command.RunAsync(call, cancellation);
        }
        catch (Exception e) when (FileErrors.Explain(e) is { } failure)
        {
            throw failure;
        }
    }
}
