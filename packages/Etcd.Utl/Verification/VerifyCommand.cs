using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Verification;

/// <summary><c>verify --data-dir DIR</c>: reads all data of a stopped member, and reports corruption.</summary>
internal sealed class VerifyCommand : ConsoleCommand
{
    private readonly DataDirectoryFlags _folder = new();

    public VerifyCommand()
        : base("verify", "Verifies every checksum in a data directory and reports corruption")
    {
        Add(_folder.DataDir);
        Add(_folder.WalDir);
        Add(_folder.Uncommitted);
    }

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        bool includesUncommitted = _folder.IncludesUncommitted(call) ?? false;
        using StoppedDataDirectory folder = _folder.Open(call);
        int damages = new DataDirectoryVerifier(folder, includesUncommitted, call.Terminal.Output.WriteLine, Progress.Of(call)).Run();
        return damages == 0 ? Task.CompletedTask : throw new CommandFailedException(ExitCodes.Error);
    }
}
