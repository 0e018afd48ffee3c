using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Defragmentation;

/// <summary><c>defrag --data-dir DIR</c>: gives the space that compactions have freed back to the disk.</summary>
internal sealed class DefragCommand : ConsoleCommand
{
    private readonly DataDirectoryFlags _folder = new();

    public DefragCommand()
        : base("defrag", "Reclaims unused space in a data directory")
    {
        Add(_folder.DataDir);
        Add(_folder.WalDir);
    }

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        var progress = Progress.Of(call);
        try
        {
            using StoppedDataDirectory folder = _folder.Open(call);
            (long before, long after) = folder.IsEtcds ? EtcdDefragmentation.Run(folder, progress, UtlCommand.WaitOf(call)) : StoreDefragmentation.Run(folder);
            call.Terminal.Error.WriteLine(
                $"finished defragmenting directory {call.Get(_folder.DataDir)}: {GoText.Size((ulong)before)} before, {GoText.Size((ulong)after)} now");
            return Task.CompletedTask;
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            throw new CommandFailedException(ExitCodes.Error, $"Failed to defragment etcd data[{call.Get(_folder.DataDir)}] ({FileErrors.TextOf(e)})", e);
        }
    }
}
